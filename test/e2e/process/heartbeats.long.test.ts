import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { constants, setPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, expect, it, type TestContext } from 'vitest';
import type { Channel } from '../../../src/entries/core.ts';
import { Heartbeats, type HeartbeatsEvents } from '../../../src/entries/detector/heartbeats.ts';
import { localGpid } from '../../../src/entries/id/node.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { bundledForTests } from './bundle.ts';
import { freePorts } from './free-ports.ts';
import type { HeartbeatsProcessOptions } from './heartbeats-process.ts';

const program = bundledForTests(['test/e2e/process/heartbeats-process.ts']);
/** With the default detector a process is suspected after two and a half seconds of silence. */
const INTERVAL_MS = 500;
/** A generous timeout for every wait in this file. */
const TIMEOUT_MS = 30_000;

/** An event from the local monitor or from the child process. */
interface LoggedEvent {
  readonly event: string;
  readonly value: { readonly peer?: string; readonly run?: string; readonly reason?: string };
}

/** Records events, and lets a test wait for them. */
class EventLog {
  readonly all: LoggedEvent[] = [];
  readonly #watchers = new Set<() => void>();

  add(entry: LoggedEvent): void {
    this.all.push(entry);
    this.notify();
  }

  /** Re-evaluates the conditions of all waiters. */
  notify(): void {
    for (const check of this.#watchers) check();
  }

  /** Resolves once the condition holds. It is checked on every event. */
  until(what: string, holds: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const timeout = AbortSignal.timeout(TIMEOUT_MS);
      const end = (settle: () => void): void => {
        this.#watchers.delete(check);
        timeout.removeEventListener('abort', onTimeout);
        settle();
      };
      const check = (): void => (holds() ? end(resolve) : undefined);
      const onTimeout = (): void =>
        end(() => reject(new Error(`${what}: not within ${TIMEOUT_MS} ms; ${this.toString()}`)));
      this.#watchers.add(check);
      timeout.addEventListener('abort', onTimeout);
      check();
    });
  }

  /** Resolves with the first event of this name at index `from` or later. */
  async event(event: string, from = 0): Promise<LoggedEvent['value']> {
    const find = (): LoggedEvent | undefined => this.all.slice(from).find((entry) => entry.event === event);
    await this.until(event, () => find() !== undefined);
    return find()!.value;
  }

  /** The names of all events except `paused`, which can occur at any time on a shared machine. */
  get names(): string[] {
    return this.all.map(({ event }) => event).filter((event) => event !== 'paused');
  }

  toString(): string {
    return JSON.stringify(this.all);
  }
}

interface Monitor {
  readonly heartbeats: Heartbeats;
  readonly notes: EventLog;
  readonly address: string;
}

/** Starts the monitor in this process. */
async function startMonitor({ onTestFinished }: TestContext): Promise<Monitor> {
  const listen = { host: '127.0.0.1', port: 0 };
  const transport = await openTcpTransport({ id: 'monitor', cluster: 'test', listen });
  const notes = new EventLog();
  const watched = {
    channel: (name: string): Channel => observeChannel(transport.channel(name), () => notes.notify()),
  };
  const gpid = localGpid({ ip: '127.0.0.1' });
  const pauseToleranceMs = TIMEOUT_MS; // a busy machine may pause this process briefly
  const heartbeats = new Heartbeats({ transport: watched, gpid, intervalMs: INTERVAL_MS, pauseToleranceMs });
  const events: (keyof HeartbeatsEvents)[] = ['trusted', 'suspected', 'restarted', 'stopped', 'paused', 'error'];
  for (const event of events)
    heartbeats.on(event, (value: unknown) => notes.add({ event, value: value as LoggedEvent['value'] }));
  heartbeats.watch('child');
  heartbeats.beatTo('child');
  onTestFinished(async () => {
    await heartbeats.close();
    await transport.close();
  });
  return { heartbeats, notes, address: transport.address! };
}

/** Wraps a channel to call `onMessage` after each message. */
function observeChannel(channel: Channel, onMessage: () => void): Channel {
  return {
    name: channel.name,
    supports: channel.supports,
    send: (to, message) => channel.send(to, message),
    listen: (listener) =>
      channel.listen({
        message(from, message) {
          listener.message(from, message);
          onMessage();
        },
        peer: (id, up) => listener.peer?.(id, up),
      }),
  };
}

/** The monitored process. It is killed when the test ends. */
class Child {
  readonly notes = new EventLog();
  readonly process: ChildProcess;
  readonly ended: Promise<unknown>;

  constructor({ onTestFinished }: TestContext, port: number, address: string) {
    const options: HeartbeatsProcessOptions = { id: 'child', port, intervalMs: INTERVAL_MS, peer: 'monitor', address };
    const args = [program('heartbeats-process'), JSON.stringify(options)];
    this.process = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.ended = new Promise((resolve) => this.process.once('close', (code, signal) => resolve(code ?? signal)));
    createInterface({ input: this.process.stdout! }).on('line', (line) =>
      this.notes.add(JSON.parse(line) as LoggedEvent),
    );
    onTestFinished(() => this.kill());
  }

  signal(signal: NodeJS.Signals): void {
    this.process.kill(signal);
  }

  send(line: string): void {
    this.process.stdin!.write(`${line}\n`);
  }

  async kill(): Promise<void> {
    this.process.kill('SIGKILL');
    await this.ended;
  }
}

/** Resolves after `more` additional heartbeats have arrived. */
function waitForBeats({ heartbeats, notes }: Monitor, more: number): Promise<void> {
  const beats = (): number => heartbeats.peer('child')!.heartbeats;
  const enough = beats() + more;
  return notes.until(`${more} heartbeats`, () => beats() >= enough);
}

/** Starts a process that spins the CPU, at a slightly lower priority than the tests. */
function startCpuLoad({ onTestFinished }: TestContext): void {
  const burner = spawn(process.execPath, ['-e', 'for (;;);'], { stdio: 'ignore' });
  setPriority(burner.pid!, constants.priority.PRIORITY_BELOW_NORMAL);
  onTestFinished(() => void burner.kill('SIGKILL'));
}

// The quick tests cover the same behaviour through the example's processes.
describe.concurrent('heartbeats of a real process', () => {
  it('detects SIGSTOP and SIGKILL, and distinguishes SIGCONT from a restart on the same port', async (context) => {
    const monitor = await startMonitor(context);
    const { notes } = monitor;
    const [port] = (await freePorts(1)) as [number];
    const child = new Child(context, port, monitor.address);
    const { run } = await notes.event('trusted');

    child.signal('SIGSTOP');
    expect(await notes.event('suspected')).toMatchObject({ run, reason: 'silence' });
    child.signal('SIGCONT');
    await notes.until('trusted again', () => notes.names.length === 3);
    expect(notes.all.filter(({ event }) => event === 'trusted').map(({ value }) => value.run)).toEqual([run, run]);
    // The child was paused for longer than its own detector's timeout, but must not suspect the monitor because of
    // that.
    await child.notes.event('paused');
    await waitForBeats(monitor, 8);
    expect(child.notes.names).toEqual(['trusted']);

    const before = notes.all.length;
    await child.kill();
    expect(await notes.event('suspected', before)).toMatchObject({ run, reason: 'disconnected' });
    new Child(context, port, monitor.address);
    const restarted = await notes.event('restarted', before);
    expect(restarted).toMatchObject({ previous: run, run: expect.stringMatching(`^127.0.0.1:${port}:`) });
    expect(restarted.run).not.toBe(run);
    expect(notes.names).toEqual(['trusted', 'suspected', 'trusted', 'suspected', 'restarted', 'trusted']);
  });

  it('suspects a process whose event loop is blocked, but not a process that competes for CPU', async (context) => {
    const monitor = await startMonitor(context);
    const { notes } = monitor;
    const [port] = (await freePorts(1)) as [number];
    const child = new Child(context, port, monitor.address);
    await notes.event('trusted');

    const directory = mkdtempSync(join(tmpdir(), 'quorate-heartbeats-'));
    context.onTestFinished(() => rmSync(directory, { recursive: true }));
    const go = join(directory, 'go');
    child.send(`block ${go}`);
    expect(await notes.event('suspected')).toMatchObject({ reason: 'silence' });
    writeFileSync(go, '');
    await notes.until('trusted again', () => notes.names.length === 3);

    setPriority(child.process.pid!, constants.priority.PRIORITY_BELOW_NORMAL);
    for (let burners = 0; burners < 4; burners++) startCpuLoad(context);
    await waitForBeats(monitor, 12);
    expect(notes.names).toEqual(['trusted', 'suspected', 'trusted']);
    expect(monitor.heartbeats.peer('child')).toMatchObject({ condition: 'trusted' });
  });

  it('reports `stopped` rather than `suspected` after a graceful shutdown on SIGTERM', async (context) => {
    const monitor = await startMonitor(context);
    const { notes } = monitor;
    const [port] = (await freePorts(1)) as [number];
    const child = new Child(context, port, monitor.address);
    const { run } = await notes.event('trusted');
    await child.notes.event('trusted');
    child.signal('SIGTERM');
    expect(await notes.event('stopped')).toMatchObject({ run });
    expect(await child.ended).toBe(0);
    const again = new Child(context, port, monitor.address);
    expect(await notes.event('restarted')).toMatchObject({ previous: run });
    expect(notes.names).toEqual(['trusted', 'stopped', 'restarted', 'trusted']);
    expect(child.notes.names).toEqual(['trusted']);
    await again.notes.event('trusted');
  });
});
