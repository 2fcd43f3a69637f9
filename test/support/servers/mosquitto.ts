import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { findProgram } from './installed.ts';
import { startServer, type EngineServer } from './server.ts';

/** Starts an MQTT broker for tests, which needs no password. */
export async function startMosquitto(): Promise<EngineServer & { readonly port: number }> {
  const [port] = (await freePorts(1)) as [number];
  const server = await startServer({
    command: findProgram('mosquitto')!,
    args(folder) {
      const file = join(folder, 'mosquitto.conf');
      writeFileSync(file, `listener ${port} 127.0.0.1\nallow_anonymous true\n`);
      return ['-c', file];
    },
    isReady: ' running',
  });
  return Object.assign(server, { port });
}
