import * as d from '../../../src/entries/detector.ts';
import { Heartbeats } from '../../../src/entries/detector/heartbeats.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { gpidOf } from '../../detector/heartbeats/any-message.ts';
import { blockedReady, type RowFixture, type Tables } from '../table.ts';

const LINK = { loss: 0.01, delay: { meanMs: 1, varianceMs2: 1 } };
const REQUIREMENTS = { ...LINK, mistakeRecurrenceMs: 60_000, mistakeDurationMs: 1000 };
const MACHINE = { make: 'a machine gets the options of its host; Heartbeats checks them' };

const heartbeats = (more: object, { keep }: RowFixture): Heartbeats =>
  new Heartbeats({ gpid: gpidOf(1, 1), transport: keep(new MemoryNetwork().transport('a')), ...more });

export default {
  'quorate/detector': {
    plain: `UnattainableQualityError empiricalDelay exponentialDelay`,
    rows: {
      Bertier: { make: (more) => new d.Bertier(more) },
      ChenNfdE: { make: (more) => new d.ChenNfdE(more) },
      ExponentialPhi: { make: (more) => new d.ExponentialPhi(more) },
      FixedTimeout: { make: (more) => new d.FixedTimeout(more) },
      LinkStatistics: { make: (more) => new d.LinkStatistics(more) },
      LogisticPhi: { make: (more) => new d.LogisticPhi(more) },
      MissedChecks: { make: (more) => new d.MissedChecks(more) },
      NormalPhi: { make: (more) => new d.NormalPhi(more) },
      TwoWindow: { make: (more) => new d.TwoWindow(more) },
      ChenNfdS: { make: (more) => new d.ChenNfdS({ firstSentAt: 0, ...more }) },
      configureNfdE: { make: (more) => d.configureNfdE({ ...REQUIREMENTS, detectionBeyondDelayMs: 1000, ...more }) },
      configureNfdS: { make: (more) => d.configureNfdS({ ...REQUIREMENTS, detectionTimeMs: 1000, ...more }) },
      qualityOfNfdE: { make: (more) => d.qualityOfNfdE({ ...LINK, intervalMs: 100, marginMs: 100, ...more }) },
      qualityOfNfdS: { make: (more) => d.qualityOfNfdS({ ...LINK, intervalMs: 100, shiftMs: 100, ...more }) },
    },
  },
  'quorate/detector/heartbeats': {
    plain: `MAX_METADATA_CHARACTERS MAX_METADATA_ENTRIES parseMessage`,
    rows: {
      Heartbeats: {
        make: heartbeats,
        waits: {
          ready: blockedReady(
            (options) =>
              new Heartbeats({
                gpid: gpidOf(1, 1),
                transport: new MemoryNetwork().transport('a'),
                members: ['b'],
                firstHeartbeatMs: 1e12,
                ...options,
              }),
          ),
        },
        fails(options, fixture) {
          const full = fixture.keep(heartbeats({ maxPeers: 1, ...options }, fixture));
          for (const peer of ['b', 'c']) full.watch(peer);
        },
      },
      HeartbeatMachine: MACHINE,
      create: MACHINE,
      initialState: MACHINE,
    },
  },
} satisfies Tables;
