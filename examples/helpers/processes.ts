import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rpcClient, type Methods, type ServiceClient, type ServiceDefinition } from 'quorate/rpc';
import { openTcpTransport, type TcpTransport } from 'quorate/transport/tcp';
import { ChildProgram } from './child-program.ts';
import { freeAddresses } from './free-addresses.ts';
import { CLUSTER, type ServiceStart } from './service-process.ts';

/** Runs each service of an example in a child process that can be killed and restarted. */
export class Processes implements AsyncDisposable {
  readonly #programs: ReadonlyMap<string, ChildProgram>;
  readonly #start: Omit<ServiceStart, 'name'>;
  readonly #transport: TcpTransport;
  readonly #messages = new EventEmitter();

  private constructor(
    names: readonly string[],
    file: URL,
    start: Omit<ServiceStart, 'name'>,
    transport: TcpTransport,
    onMessage: (message: unknown) => void,
  ) {
    this.#messages.on('message', onMessage);
    const forward = (message: unknown): void => void this.#messages.emit('message', message);
    this.#programs = new Map(names.map((name) => [name, new ChildProgram(file, forward)]));
    this.#start = start;
    this.#transport = transport;
  }

  /**
   * Starts all processes.
   *
   * @param file - the program that each process runs; it must call `serveProcess`
   * @param onMessage - receives their messages
   * @param settings - passed as `ServiceStart.settings`; a restarted process sees later changes
   */
  static async open(
    file: URL,
    names: readonly string[],
    onMessage: (message: unknown) => void,
    settings?: object,
  ): Promise<Processes> {
    const free = await freeAddresses(names.length);
    const addresses = Object.fromEntries(names.map((name, at) => [name, free[at]!]));
    const directory = mkdtempSync(join(tmpdir(), 'quorate-example-'));
    const transport = await openTcpTransport({ id: 'main', cluster: CLUSTER, listen: null, addresses });
    const processes = new Processes(names, file, { addresses, directory, settings }, transport, onMessage);
    try {
      await Promise.all(names.map((name) => processes.start(name)));
      return processes;
    } catch (error) {
      await processes[Symbol.asyncDispose]();
      throw error;
    }
  }

  get names(): readonly string[] {
    return [...this.#programs.keys()];
  }

  /** Starts a process with its existing data. */
  async start(name: string): Promise<void> {
    await this.#programs.get(name)!.start({ ...this.#start, name });
  }

  /** The id of a process; `undefined` if it is not running. */
  pidOf(name: string): number | undefined {
    return this.#programs.get(name)!.pid;
  }

  /** Kills a process with SIGKILL. */
  async kill(name: string): Promise<void> {
    await this.#programs.get(name)!.stop('SIGKILL');
  }

  /** Resolves on the next message from any process. */
  async nextMessage(signal: AbortSignal): Promise<void> {
    await once(this.#messages, 'message', { signal });
  }

  /** Returns an RPC client for a service in the named process. */
  client<M extends Methods>(name: string, definition: ServiceDefinition<M>): ServiceClient<M> {
    return rpcClient({ transport: this.#transport, servers: [name] }).service(definition);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.names.map((name) => this.kill(name)));
    await this.#transport.close();
    rmSync(this.#start.directory, { recursive: true, force: true });
  }
}
