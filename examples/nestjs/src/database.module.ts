import { Injectable, Module, type OnModuleDestroy } from "@nestjs/common";

/** Stands for a database client. It prints each write. */
@Injectable()
export class Database implements OnModuleDestroy {
  private isOpen = true;

  async add(key: string, amount: number): Promise<void> {
    if (!this.isOpen) throw new Error("the database is closed");
    console.log(`database: ${key} += ${amount}`);
  }

  onModuleDestroy(): void {
    this.isOpen = false;
  }
}

@Module({ providers: [Database], exports: [Database] })
export class DatabaseModule {}
