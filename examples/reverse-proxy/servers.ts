import { ChildProgram } from '../helpers/child-program.ts';
import type { Start } from './server.ts';

/** A server process that keeps its port across restarts. */
export class ServerProcess {
  readonly name: string;
  readonly #program = new ChildProgram(new URL('./server.ts', import.meta.url));
  #port = 0;

  constructor(name: string) {
    this.name = name;
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  async start(): Promise<void> {
    this.#port = (await this.#program.start({ name: this.name, port: this.#port } satisfies Start)) as number;
  }

  stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    return this.#program.stop(signal);
  }
}
