import { Controller, Get, Inject, UseGuards } from "@nestjs/common";
import { ThrottlerGuard } from "@nestjs/throttler";
import type { HearsayNode } from "hearsay";
import { HEARSAY } from "./hearsay.module";

@Controller()
export class AppController {
  constructor(@Inject(HEARSAY) private readonly node: HearsayNode) {}

  @Get("members")
  members(): { name: string; status: string }[] {
    return this.node.members().map(({ name, status }) => ({ name, status }));
  }

  @Get("hello")
  @UseGuards(ThrottlerGuard)
  hello(): string {
    return `Hello from ${this.node.name}`;
  }
}
