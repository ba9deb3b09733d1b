import { NestFactory } from "@nestjs/core";
import { AppModule } from "./app.module";
import { HearsayIoAdapter } from "./hearsay-io.adapter";

async function bootstrap(): Promise<void> {
  const app = await NestFactory.create(AppModule);
  app.useWebSocketAdapter(new HearsayIoAdapter(app));
  app.enableShutdownHooks(); // without this call, SIGTERM ends the process without a leave
  await app.listen(process.env.PORT ?? 3000, process.env.HOST ?? "127.0.0.1");
  console.log(`listening on ${await app.getUrl()}`);
}

void bootstrap();
