/**
 * Draws `membership-quality.svg`: how often members that are well are taken for failed, for how soon all know of a crash, by a group with
 * SWIM and by heartbeats from each to each that send as many messages. Seeded runs. Run: node docs/pictures/draw-membership.ts
 */
import type { Machine, NodeId } from 'quorate/core';
import { FixedTimeout } from 'quorate/detector';
import { HeartbeatMachine, initialState as silent } from 'quorate/detector/heartbeats';
import { initialState, MembershipMachine } from 'quorate/membership';
import { Simulation, type Link } from 'quorate/testing';
import { Picture } from './svg.ts';

const names = Array.from({ length: 32 }, (_, i) => `m${i}`);
/** They send and receive nothing for 10 of every 30 seconds, while their timers go on. */
const slow = names.slice(0, 4);
const SLOW_MS = 10_000;
const PERIOD_MS = 30_000;
const PERIODS = 20;
const CRASHES = 5;
const DOWN_MS = 150_000;
const LOSS = 0.05;

/** A way to find out who has failed. */
interface Subject<Message extends object, Command, Output, State> {
  machine(name: NodeId): Machine<Message, Command, Output, never, State>;
  readonly commands: (name: NodeId) => readonly Command[];
  /** Whom an output takes for failed. */
  readonly alarm: (output: Output) => NodeId | null;
}

interface Quality {
  /** From a crash until all others know of it. */
  readonly detectionS: number;
  /** Members that are well and taken for failed, by each other one and hour. */
  readonly falseAlarms: number;
  /** What a member receives a second. */
  readonly messages: number;
}

function simulate<Message extends object, Command, Output, State>(
  subject: Subject<Message, Command, Output, State>,
): Quality {
  const said: { readonly at: number; readonly by: NodeId; readonly of: NodeId }[] = [];
  let messages = 0;
  const simulation: Simulation<Message, Command, Output, never, State, null, null> = new Simulation(
    {
      seed: 1,
      nodes: names,
      conditions: { latencyMs: [0.1, 1], delayed: 0, loss: LOSS, duplication: 0, clockDrift: 0 },
      onEvent: ({ what }) => void (what.type === 'message' && messages++),
    },
    {
      start: (name) => ({ machine: subject.machine(name), application: null }),
      deliver({ id: by }, output) {
        const of = subject.alarm(output);
        if (of !== null) said.push({ at: simulation.now, by, of });
      },
      check() {},
    },
  );
  const begin = (name: NodeId): void => {
    for (const command of subject.commands(name)) simulation.nodes.get(name)!.command(command);
  };
  for (const name of names) begin(name);
  simulation.run(120_000);
  const [first, before] = [said.length, messages];
  const links = slow.flatMap((name) => names.flatMap((other): Link[] => [[name, other], [other, name]])); // prettier-ignore
  for (let i = 0; i < PERIODS; i++) {
    simulation.fault({ type: 'clog', links, ms: SLOW_MS });
    simulation.run(PERIOD_MS);
  }
  const hours = (PERIODS * PERIOD_MS) / 3_600_000;
  const wrong = said.slice(first).filter(({ of }) => !slow.includes(of)).length;
  const received = messages - before;
  let detection = 0;
  for (const name of names.slice(-CRASHES)) {
    simulation.run(1000 * simulation.random());
    const at = simulation.now;
    simulation.fault({ type: 'crash', node: name, downMs: DOWN_MS });
    simulation.after(DOWN_MS + 1, () => begin(name));
    simulation.run(DOWN_MS - 1);
    const known = new Map(said.filter((one) => one.of === name && one.at > at).map((one) => [one.by, one.at]));
    detection += known.size < names.length - 1 ? Infinity : Math.max(...known.values()) - at;
    simulation.run(60_000);
  }
  return {
    detectionS: detection / CRASHES / 1000,
    falseAlarms: wrong / names.length / hours,
    messages: (1000 * received) / (PERIODS * PERIOD_MS) / names.length,
  };
}

const gpidOf = (name: NodeId) => ({ ip: '10.0.0.1', port: 1 + names.indexOf(name), startTimeUs: 1, pid: 1 });

function swim(suspicionMultiplier: number): Quality {
  const runs = new Map<NodeId, number>();
  return simulate({
    machine(name) {
      const startTimeUs = (runs.get(name) ?? 0) + 1;
      runs.set(name, startTimeUs);
      const options = { name, address: name, gpid: { ...gpidOf(name), startTimeUs }, seed: 1, suspicionMultiplier };
      return new MembershipMachine(options, initialState(options));
    },
    commands: () => [{ type: 'join', seeds: names.slice(0, 2) } as const],
    alarm: (output) => (output.type === 'failed' ? output.member.name : null),
  });
}

function heartbeats(intervalMs: number, timeoutMs: number): Quality {
  return simulate({
    machine(name) {
      const detector = () => new FixedTimeout({ timeoutMs });
      const options = { gpid: gpidOf(name), intervalMs, detector, suspectOnDisconnect: false };
      return new HeartbeatMachine(options, silent(options));
    },
    commands: (name) =>
      names
        .filter((peer) => peer !== name)
        .flatMap((peer) => [{ type: 'beatTo', peer } as const, { type: 'watch', peer } as const]),
    alarm: (output) => (output.type === 'suspected' ? output.peer : null),
  });
}

interface Curve {
  readonly name: string;
  readonly knob: string;
  readonly color: string;
  readonly points: readonly (Quality & { readonly label: string })[];
}

const ours = [1, 2, 3, 4, 6, 8].map((multiplier) => ({ label: String(multiplier), ...swim(multiplier) }));
const DEFAULT = 3;
const intervalMs = Math.round((1000 * (names.length - 1)) / ours[DEFAULT]!.messages);
const theirs = [2.1, 2.6, 3.1, 4.1, 5.1].map((intervals) => ({
  label: `${((intervals * intervalMs) / 1000).toFixed(0)} s`,
  ...heartbeats(intervalMs, intervals * intervalMs),
}));
const curves: readonly Curve[] = [
  { name: 'quorate/membership', knob: 'by suspicionMultiplier (default 4)', color: '#0969da', points: ours },
  { name: 'heartbeats from each to each', knob: 'by timeout', color: '#cf222e', points: theirs },
];
if (process.argv.includes('--print')) for (const { points } of curves) console.table(points);

const [LEFT, RIGHT, TOP, BOTTOM] = [70, 690, 60, 400];
const [LAST_S, DECADES] = [32, [-1, 3]] as const;
/** The row for none, below the least decade. */
const NONE = DECADES[0] - 0.7;
const GRID = { color: '#d8dee4' };
const tenth = (pixels: number): number => Math.round(10 * pixels) / 10;
const x = (seconds: number): number => tenth(LEFT + (seconds / LAST_S) * (RIGHT - LEFT));
const y = (decade: number): number => tenth(BOTTOM - ((decade - NONE) / (DECADES[1] - NONE)) * (BOTTOM - TOP));

const picture = new Picture(
  720,
  500,
  'False alarms of a group with SWIM and of heartbeats, for how soon all know of a crash',
);
picture.text(LEFT, 26, '32 members, 4 of them slow, 5 % of all messages lost', { bold: true });
picture.text(LEFT, 45, 'false alarms an hour, by each member', { size: 11, color: '#57606a' });
for (const decade of [NONE, -1, 0, 1, 2, 3]) {
  picture.line([[LEFT, y(decade)], [RIGHT, y(decade)]], GRID); // prettier-ignore
  const label = decade === NONE ? 'none' : (10 ** decade).toLocaleString('en');
  picture.text(LEFT - 8, y(decade) + 4, label, { size: 11, anchor: 'end' });
}
for (let seconds = 0; seconds <= LAST_S; seconds += 4) {
  picture.line([[x(seconds), TOP], [x(seconds), BOTTOM]], GRID); // prettier-ignore
  picture.text(x(seconds), BOTTOM + 17, String(seconds), { size: 11, anchor: 'middle' });
}
picture.text(RIGHT, BOTTOM + 34, 'until all know of a crash, seconds', { size: 11, anchor: 'end', color: '#57606a' });
for (const [i, { name, knob, color, points }] of curves.entries()) {
  const places = points.map(({ detectionS, falseAlarms }) => {
    const decade = falseAlarms > 0 ? Math.log10(falseAlarms) : NONE;
    return [x(detectionS), y(Math.max(decade, NONE))] as const;
  });
  picture.line(places, { color });
  for (const [at, [left, top]] of places.entries()) {
    picture.box(left - 3, top - 3, 6, 6, color, color);
    picture.text(left + 7, top - 6, points[at]!.label, { size: 11, color });
  }
  picture.line([[LEFT, 454 + 22 * i], [LEFT + 24, 454 + 22 * i]], { color }); // prettier-ignore
  picture.text(LEFT + 32, 458 + 22 * i, `${name}, ${knob}`);
}
picture.save('membership-quality.svg');
