// NestJS
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { NestExpressApplication } from '@nestjs/platform-express';
import { fetchListener, GracefulServer } from 'quorate/http/node';
import { inspect } from 'quorate/inspect';
import { httpHandler } from 'quorate/rpc/http';
import { limiter, metrics, port, rpc } from './parts.ts';

@Module({})
class AppModule {
  onModuleDestroy = () => web.close(); // Nest waits for it, before it closes the imported modules
}

const app = await NestFactory.create<NestExpressApplication>(AppModule);
app.enableShutdownHooks();
const web = new GracefulServer(app.getHttpServer(), { delayMs: 5000, stopOnSignals: true });
const express = app.getHttpAdapter().getInstance();
express.get(['/livez', '/readyz', '/metrics'], fetchListener(inspect({ web }, { metrics })));
express.use(async (request, response, next) => {
  const { allowed, headers } = await limiter.consume(request.get('x-api-key'));
  response.set(headers);
  return allowed ? next() : response.sendStatus(429);
});
express.use('/rpc', fetchListener(httpHandler(rpc)));
await app.listen(port);
