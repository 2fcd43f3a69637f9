import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';

/** A command running as a child process. */
export interface RunningCommand {
  readonly child: ChildProcess;
  /** The stdout and stderr printed so far. */
  text: string;
  /** Resolves to the exit code once the output streams have closed. */
  readonly ended: Promise<number | null>;
}

/** Poll options that allow for an election or two on a busy machine. */
export const SLOW_POLL = { timeout: 60_000, interval: 100 };

/** A shell with `quorate` on its PATH. Maps the guide's hosts to local ports, and its folders to temporary folders. */
export class Operator {
  readonly members = new Map<string, RunningCommand>();
  readonly #environment: NodeJS.ProcessEnv;
  readonly #root: string;
  readonly #ports: number[];
  readonly #machines: string[] = [];

  /** @param main - the bundled command */
  static async open(main: string): Promise<Operator> {
    const root = await temporaryDirectory();
    for (const folder of ['bin', 'backups', 'var/lib/quorate']) mkdirSync(join(root, folder), { recursive: true });
    writeFileSync(join(root, 'bin/quorate'), `#!/bin/sh\nexec "${process.execPath}" "${main}" "$@"\n`, { mode: 0o755 });
    return new Operator(root, await freePorts(8));
  }

  private constructor(root: string, ports: number[]) {
    this.#root = root;
    this.#ports = ports;
    this.#environment = { PATH: `${root}/bin:${process.env['PATH']}` };
  }

  /** Replaces the guide's addresses and folders in `text` with their local equivalents. */
  localize(text: string): string {
    const addressOf = (machine: string): string => {
      if (!this.#machines.includes(machine)) this.#machines.push(machine);
      return `127.0.0.1:${this.#ports[this.#machines.indexOf(machine)]}`;
    };
    return text.replace(/10\.0\.\d\.\d:\d+/g, addressOf).replace(/\/var\/lib\/|\/backups\//g, `${this.#root}$&`);
  }

  /** Starts a command line. It is killed after the test. */
  start(line: string, before = ''): RunningCommand {
    const child = spawn('sh', ['-c', `${before}\nexec env ${this.localize(line)}`], {
      env: this.#environment,
      cwd: this.#root,
    });
    const started: RunningCommand = {
      child,
      text: '',
      ended: once(child, 'close').then(([code]) => code as number | null),
    };
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (started.text += String(data)));
    onTestFinished(async () => void (child.kill('SIGKILL'), await started.ended));
    return started;
  }

  /** Runs a command line to completion. */
  async run(line: string): Promise<{ code: number | null; text: string }> {
    const started = this.start(line);
    return { code: await started.ended, text: started.text };
  }

  /**
   * Executes a line from the guide. Members keep running in the background. `cluster status` is polled until its exit
   * code matches the line's trailing comment.
   */
  async type(line: string, before = ''): Promise<void> {
    const [, name, value] = /^export (\w+)=(\S+)$/.exec(line) ?? [];
    if (name !== undefined) {
      const expanded = value!.replaceAll('"', '').replace(/\$(\w+)/g, (_, known: string) => this.#environment[known]!);
      return void (this.#environment[name] = this.localize(expanded));
    }
    const id = /quorate cluster start --id (\w+)/.exec(line)?.[1];
    if (id !== undefined) {
      const member = this.start(line, before);
      this.members.set(id, member);
      return expect.poll(() => member.text, SLOW_POLL).toContain(`${id} listens on`);
    }
    const expected = { code: line.includes('# ends with 1') ? 1 : 0, text: expect.any(String) as string };
    if (line.startsWith('quorate cluster status')) await expect.poll(() => this.run(line), SLOW_POLL).toEqual(expected);
    else expect(await this.run(line)).toEqual(expected);
  }

  /**
   * Returns a function that executes the next command block of a guide page. The test fails if any block is left
   * unused.
   */
  read(page: string, adapt = (block: string) => block): () => Promise<void> {
    const text = readFileSync(new URL(`../../../docs/guide/${page}.md`, import.meta.url), 'utf8');
    const blocks = Array.from(text.matchAll(/^```bash\n([^]*?)\n```$/gm), ([, block]) => adapt(block!));
    onTestFinished(() => void expect(blocks).toEqual([]));
    return async () => {
      for (const line of blocks.shift()!.split('\n')) await this.type(line);
    };
  }

  /** Kills members with SIGKILL to simulate a power failure. */
  async kill(...ids: readonly string[]): Promise<void> {
    for (const id of ids) this.members.get(id)!.child.kill('SIGKILL');
    for (const id of ids) await this.members.get(id)!.ended;
  }

  /**
   * Waits until the cluster has exactly these members, all of them voters, and reports no problems.
   * @param members - comma-separated `ID=HOST:PORT` entries
   */
  async expectHealthy(members: string): Promise<void> {
    const found = async (): Promise<string> => {
      const { code, text } = await this.run('quorate cluster status --json');
      if (code !== 0) return text;
      const status = JSON.parse(text) as { members: { id: string; address: string; voter: boolean }[] };
      return String(status.members.map(({ id, address, voter }) => (voter ? `${id}=${address}` : id)).sort());
    };
    await expect.poll(found, SLOW_POLL).toBe(this.localize(members));
  }
}

/** The members of the guide. */
export const MEMBERS = 'a=10.0.0.1:4100,b=10.0.0.2:4100,c=10.0.0.3:4100';

/** Starts the cluster of the guide, with `a` as its leader and one key. */
export async function startGuideCluster(main: string): Promise<Operator> {
  const operator = await Operator.open(main);
  await operator.read('operations')();
  await operator.type('quorate cluster transfer a');
  await operator.type('quorate kv put greeting hello');
  return operator;
}
