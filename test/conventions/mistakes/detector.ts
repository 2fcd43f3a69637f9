import {
  configureNfdE,
  empiricalDelay,
  exponentialDelay,
  LinkStatistics,
  qualityOfNfdE,
  qualityOfNfdS,
  type FailureDetector,
} from 'quorate/detector';
import {
  create,
  Heartbeats,
  initialState,
  type HeartbeatMachine,
  type HeartbeatOptions,
} from 'quorate/detector/heartbeats';
import { parseGpid } from 'quorate/id';
import { MemoryNetwork } from 'quorate/transport/memory';
import { detectors } from '../../detector/all-detectors.ts';
import { untyped, type Mistake, type Mistakes } from '../mistake.ts';

const WALL_CLOCK = 1_800_000_000_000;
const throughJson = (value: unknown): never => untyped(JSON.parse(JSON.stringify(value)));
const invalidTimes = Object.entries({ undefined, null: null, NaN, 'a word': 'now', 'a promise': Promise.resolve(1) });

function detectorMistakes(make: (intervalMs: number) => FailureDetector): Mistake[] {
  const afterHeartbeat = (at: unknown): FailureDetector => {
    const detector = make(1000);
    detector.heartbeat(untyped(at));
    return detector;
  };
  const restored = (state: unknown): readonly number[] => {
    const detector = make(1000);
    detector.restore(untyped(state));
    return detector.state();
  };
  return [
    ...(['heartbeat', 'expectFrom', 'isSuspect', 'suspicion'] as const).flatMap((call) =>
      invalidTimes.map(([what, time]): Mistake => [
        `${call} of ${what}`,
        () => make(1000)[call](untyped(time)),
        { refused: 'time' },
      ]),
    ),
    ...Object.entries({ 'no time': undefined, 'a bigint': 5n, 'a Date': new Date(5), 'a string': '5' }).map(
      ([what, time]): Mistake => [
        `${what} for the first heartbeat`,
        () => afterHeartbeat(time),
        { refused: 'in milliseconds' },
      ],
    ),
    ['wall-clock time for heartbeats only', () => afterHeartbeat(WALL_CLOCK).isSuspect(5), { refused: 'now is 5' }],
    ['a new state through JSON', () => restored(throughJson(make(1000).state())), { gives: make(1000).state() }],
    ['no state', () => restored(undefined), { refused: 'state' }],
    [
      'a state made of strings',
      () =>
        restored(
          afterHeartbeat(5)
            .state()
            .map(() => 'x'),
        ),
      { refused: 'state' },
    ],
  ];
}

function beatEvery(name: string, ms: number): void {
  const detector = detectors[name]!(1000);
  for (let i = 0; i < 50; i++) detector.heartbeat(i * ms, i);
}

const incarnation = '10.0.0.1:80:1000:400';
const gpid = parseGpid(incarnation);

function createMonitor(options: HeartbeatOptions): HeartbeatMachine {
  const machine = create(options, initialState(options));
  for (const peer of ['a', 'b', 'c']) machine.step({ type: 'command', command: { type: 'watch', peer } }, 0);
  machine.step(
    {
      type: 'message',
      from: 'a',
      message: { type: 'beat', run: incarnation, sequence: 0, sentAt: 0, intervalMs: 1000 },
    },
    1,
  );
  machine.step({ type: 'message', from: 'b', message: { type: 'stopping', run: incarnation } }, 2);
  return machine;
}

async function callHeartbeats(call: 'watch' | 'beatTo' | 'report', value: unknown): Promise<void> {
  const transport = new MemoryNetwork().transport('a');
  const heartbeats = new Heartbeats({ transport, gpid });
  try {
    heartbeats[call](untyped(value));
  } finally {
    await heartbeats.close();
    await transport.close();
  }
}

const link = { loss: 0.01, intervalMs: 1000 };

export default {
  ...Object.fromEntries(Object.entries(detectors).map(([name, make]) => [name, detectorMistakes(make)])),
  'a configured heartbeat interval': [
    ...['ChenNfdE', 'TwoWindow', 'Bertier'].flatMap((name): Mistake[] => [
      [`a slower sender for ${name}`, () => beatEvery(name, 10_000), { warns: 'intervalMs' }],
      [`a faster sender for ${name}`, () => beatEvery(name, 100), { warns: 'intervalMs' }],
    ]),
  ],
  'links and their quality': [
    ['no sentAt', () => new LinkStatistics().heartbeat(1, 1, untyped(undefined)), { refused: 'sentAt' }],
    ['no samples', () => empiricalDelay([]), { refused: 'samples' }],
    ['a string as a mean', () => exponentialDelay(untyped('20')), { refused: 'meanMs' }],
    [
      'an async distribution',
      () => qualityOfNfdS({ ...link, shiftMs: 1, delay: { exceeds: untyped(async () => 0) } }),
      { refused: 'delay.exceeds' },
    ],
    [
      'a variance of NaN',
      () => qualityOfNfdE({ ...link, marginMs: 1, delay: { varianceMs2: NaN } }),
      { refused: 'varianceMs2' },
    ],
    ['an estimate without samples', () => configureNfdE(untyped(new LinkStatistics().estimate())), { refused: 'loss' }],
  ],
  heartbeats: [
    ['no peer to watch', () => callHeartbeats('watch', undefined), { refused: 'peer' }],
    ['a list as a peer', () => callHeartbeats('beatTo', ['b']), { refused: 'peer' }],
    ['a string as a load', () => callHeartbeats('report', { load: '1' }), { refused: 'load' }],
    ['no detector', () => createMonitor({ gpid, detector: untyped(() => {}) }), { refused: 'detector' }],
    ['an async detector', () => createMonitor({ gpid, detector: untyped(async () => {}) }), { refused: 'detector' }],
    [
      'a step without a time',
      () => createMonitor({ gpid }).step({ type: 'peer', id: 'a', up: true }, untyped(undefined)),
      { refused: 'now' },
    ],
    ...Object.entries({ new: initialState({ gpid }), used: createMonitor({ gpid }).state() }).map(
      ([what, state]): Mistake => [
        `a ${what} state through JSON`,
        () => create({ gpid }, throughJson(state)).state(),
        { gives: state },
      ],
    ),
  ],
} satisfies Mistakes;
