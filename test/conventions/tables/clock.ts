import { HybridClock, LamportClock } from '../../../src/entries/clock.ts';
import { CausalBroadcast } from '../../../src/entries/clock/broadcast.ts';
import type { ReportOptions } from '../../../src/entries/core.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import type { Tables } from '../table.ts';

const MACHINE = { make: 'a machine is given the options of its host, which has checked them' };

/** Disconnects a member for longer than `giveUpAfterMs`, while its peer sends more values than `maxKept`. */
async function loseValues(options: ReportOptions): Promise<void> {
  const [clock, network] = [new VirtualClock(), new MemoryNetwork()];
  const common = { members: ['a', 'b'], clock, maxKept: 1 };
  const a = new CausalBroadcast({ ...common, transport: network.transport('a') });
  new CausalBroadcast({ ...common, transport: network.transport('b'), ...options });
  await clock.run(1000);
  network.disconnect('a', 'b');
  for (const value of [1, 2, 3]) a.send(value);
  await clock.run(11_000);
  network.connect('a', 'b');
  await clock.run(30_000);
}

export default {
  'quorate/clock': {
    plain: `addDots compareHybridTimestamps compareLamportTimestamps compareVectors copyContext decodeContext
      decodeHybridTimestamp decodeVector dottedValues dottedVector emptyContext encodeContext encodeHybridTimestamp
      encodeVector hasDot incrementVector isCausalContext isDottedVersions isHybridTimestamp isVersionVector
      mergeContext mergeDotted mergeVectors newestCount pruneVector writeDotted`,
    rows: {
      HybridClock: { make: (more) => new HybridClock(more) },
      LamportClock: { make: (more) => new LamportClock({ id: 'a', ...more }) },
    },
  },
  'quorate/clock/broadcast': {
    plain: `initialState parseMessage`,
    rows: {
      CausalBroadcast: {
        make: (more) => new CausalBroadcast({ transport: new MemoryNetwork().transport('a'), members: [], ...more }),
        fails: loseValues,
      },
      CausalBroadcastMachine: MACHINE,
      create: MACHINE,
    },
  },
} satisfies Tables;
