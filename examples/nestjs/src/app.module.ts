import { Module } from "@nestjs/common";
import { ThrottlerModule } from "@nestjs/throttler";
import type { HearsayNode } from "hearsay";
import { nestStorage } from "hearsay/rate-limit";
import { AppController } from "./app.controller";
import { ChatGateway } from "./chat.gateway";
import { HEARSAY, HearsayModule } from "./hearsay.module";

@Module({
  imports: [
    HearsayModule,
    ThrottlerModule.forRootAsync({
      inject: [HEARSAY],
      useFactory: (node: HearsayNode) => ({
        throttlers: [{ ttl: 60_000, limit: 5 }],
        storage: nestStorage(node),
      }),
    }),
  ],
  controllers: [AppController],
  providers: [ChatGateway],
})
export class AppModule {}
