import { Module } from "@nestjs/common";
import { ThrottlerModule } from "@nestjs/throttler";
import type { HearsayNode } from "hearsay";
import { nestStorage } from "hearsay/rate-limit";
import { AppController } from "./app.controller";
import { ChatGateway } from "./chat.gateway";
import { DatabaseModule } from "./database.module";
import { HEARSAY, HearsayModule } from "./hearsay.module";
import { ViewsController } from "./views.controller";

@Module({
  imports: [
    HearsayModule,
    DatabaseModule,
    ThrottlerModule.forRootAsync({
      inject: [HEARSAY],
      useFactory: (node: HearsayNode) => ({
        throttlers: [{ ttl: 60_000, limit: 5 }],
        storage: nestStorage(node),
      }),
    }),
  ],
  controllers: [AppController, ViewsController],
  providers: [ChatGateway],
})
export class AppModule {}
