import {
  Controller,
  Inject,
  Logger,
  type OnApplicationBootstrap,
  type OnModuleDestroy,
  Param,
  Post,
} from "@nestjs/common";
import type { HearsayNode } from "hearsay";
import { type ScheduledJob, schedule } from "hearsay/app";
import { Database } from "./database.module";
import { HEARSAY } from "./hearsay.module";

/** Counts the views of each page in the memory of its owner, which saves them when the page moves away. */
@Controller("views")
export class ViewsController implements OnApplicationBootstrap, OnModuleDestroy {
  private readonly views = new Map<string, number>();
  private job?: ScheduledJob;

  constructor(
    @Inject(HEARSAY) private readonly node: HearsayNode,
    @Inject(Database) private readonly database: Database,
  ) {}

  @Post(":page")
  async view(@Param("page") page: string): Promise<void> {
    await this.node.ring({ role: "web" }).request(page, "view", page);
  }

  onApplicationBootstrap(): void {
    this.node.handle("view", (page: string) => void this.views.set(page, (this.views.get(page) ?? 0) + 1));
    this.node.ring({ role: "web" }).onRelease(({ isReleased }) => this.save(isReleased));
    this.job = schedule(this.node, "days", { everyMs: 86_400_000 }, () => this.database.add("days online", 1));
  }

  async onModuleDestroy(): Promise<void> {
    // A silent member makes the drain reject. A hook that rejects can end the process without a leave.
    const drained = this.node.ring({ role: "web" }).drain();
    await Promise.all([this.job?.close(), drained.catch((error) => Logger.warn(error))]);
  }

  private async save(isReleased: (page: string) => boolean): Promise<void> {
    const released = [...this.views].filter(([page]) => isReleased(page));
    for (const [page] of released) this.views.delete(page);
    await Promise.all(released.map(([page, count]) => this.database.add(page, count)));
  }
}
