import { onTestFinished, vi } from 'vitest';
import { memoryStore } from '../../../../src/entries/coordination.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import type { FileSources } from '../../../../src/services/stream/embedded/catch-up.ts';
import { EmbeddedEngine } from '../../../../src/services/stream/embedded/engine.ts';
import { memorySegmentFiles } from '../../../../src/services/stream/embedded/files.ts';
import { StreamsMachine } from '../../../../src/services/stream/embedded/machine.ts';
import type { StreamsRequest } from '../../../../src/services/stream/embedded/protocol.ts';
import { StreamsService } from '../../../../src/services/stream/embedded/service.ts';
import type { StreamDefinition } from '../../../../src/services/stream/engine.ts';
import { nodeCryptography } from '../../../../src/services/stream/node/cryptography.ts';

export const LAYOUT = { name: 's', id: 'i', hash: 'murmur3', partitions: 3, versioned: false };

/** Creates a leader that applies commands immediately, without consensus, plus one stream and a client engine. */
export async function bareMember(definition: Partial<StreamDefinition> = {}) {
  const clock = new VirtualClock();
  const files = memorySegmentFiles();
  const report = vi.fn();
  const sources = { clock, report, random: () => 0.5, others: () => ['b', 'c'], ask: vi.fn<FileSources['ask']>() };
  const machine = new StreamsMachine<unknown>(
    { snapshot: () => [], restore: () => {} } as never,
    files,
    sources,
    nodeCryptography,
  );
  let index = 0;
  const apply = async (...commands: Uint8Array[]) =>
    machine.apply(commands.map((data) => ({ data, index: ++index })) as never);
  const node = {
    status: () => ({ id: 'a', leader: 'a' }),
    read: async () => {},
    snapshot: vi.fn(async () => void machine.snapshot()),
    propose: vi.fn(async (command: Uint8Array) => (await apply(command))[0]),
  };
  const stamp = { time: 0, maxKeys: 3, segmentBytes: 2 ** 24 };
  const cluster = { missingKeyLabel: vi.fn<() => string | undefined>() };
  const service = new StreamsService({ node: node as never, machine, clock, report, stamp: () => stamp, ...cluster });
  const ask = vi.fn((request: StreamsRequest, { signal }: { signal?: AbortSignal | undefined }) =>
    service.answer(request, signal),
  );
  const store = memoryStore({ clock });
  const access = { store, ask, retrySignal: () => new AbortController().signal, close: () => store.close() };
  const engine = new EmbeddedEngine(access, { clock, random: sources.random, callTimeoutMs: 100 });
  onTestFinished(() => engine.close());
  const info = await engine.open({ ...LAYOUT, ...definition });
  let ids = 0;
  const append = (partition: number, key = 'k', data = '1') =>
    engine.append(info, [{ partition, expected: null, records: [{ id: `${ids++}`, key, data, headers: {} }] }]);
  return { clock, files, report, sources, machine, apply, node, stamp, service, ask, engine, info, append, ...cluster };
}
