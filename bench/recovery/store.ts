import { fork, type ChildProcess } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { connectStore } from 'quorate/coordination/node';
import { freePorts } from '../ports.ts';
import type { MemberOptions } from './member.ts';
import { ELECTION_MS, READY_TIMEOUT_MS, type TrialEnvironment, type Subject } from './trial.ts';

const IDS = ['a', 'b', 'c'];
const MEMBER = fileURLToPath(new URL('./member.ts', import.meta.url));

/** Starts the embedded store. Its clients use default options, and the benchmark adds no retries. */
export async function startStore(
  protocol: MemberOptions['protocol'],
  { network, scratch }: TrialEnvironment,
): Promise<Subject> {
  const ports = await freePorts(IDS.length);
  const addresses = await Promise.all(ports.map((port) => network.relay(port)));
  const members = Object.fromEntries(IDS.map((id, i) => [id, addresses[i]!]));
  const leaders: (string | null)[] = [];
  const start = (i: number): ChildProcess => {
    const [id, port] = [IDS[i]!, ports[i]!];
    const directory = join(scratch.directory, `${protocol}-${id}`);
    const options: MemberOptions = { protocol, id, port, members, directory, electionTimeoutMs: ELECTION_MS };
    const child = fork(MEMBER, [JSON.stringify(options)]);
    scratch.watch(child);
    leaders[i] = null;
    return child.on('message', ({ leader }: { leader: string | null }) => (leaders[i] = leader));
  };
  const processes = IDS.map((_, i) => start(i));
  await Promise.all(
    processes.map((child) => once(child, 'message', { signal: AbortSignal.timeout(READY_TIMEOUT_MS) })),
  );
  const writer = await connectStore({ cluster: 'bench', members });
  const watcher = await connectStore({ cluster: 'bench', members });
  const seen = new EventEmitter();
  const shutdown = new AbortController();
  const watch = async (): Promise<void> => {
    for await (const event of watcher.watch('key', { signal: shutdown.signal })) {
      const entries = event.type === 'resync' ? event.entries : event.type === 'put' ? [event.entry] : [];
      for (const { text } of entries) seen.emit(text);
    }
  };
  const watching = watch().catch((error: unknown) => {
    if (!shutdown.signal.aborted) throw error;
  });
  return {
    protocol,
    members: processes,
    start,
    leader: async () => (leaders.every((id) => id !== null && id === leaders[0]) ? IDS.indexOf(leaders[0]!) : null),
    write: (value) => ({ watch: once(seen, value), write: writer.put('key', value) }),
    close: async () => {
      shutdown.abort();
      await Promise.all([watching, writer.close(), watcher.close()]);
    },
  };
}
