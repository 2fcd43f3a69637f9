import type { OptionNames } from '../../core/index.js';
import type {
  AgentOptions,
  GrowingWaitsOptions,
  IntensityOptions,
  ProgramOptions,
  RolloutOptions,
} from '../../supervisor/index.js';
import type { FleetChoice } from './fleet.js';

const top: OptionNames<AgentOptions & { readonly fleet: unknown }> = {
  ...{ directory: true, programs: true, strategy: true, waits: true, resetMs: true, giveUp: true, versions: true },
  ...{ version: true, rollout: true, gate: true, gateMs: true, outputBytes: true, keepRuns: true, fleet: true },
};
const program: OptionNames<ProgramOptions> = {
  ...{ command: true, cwd: true, env: true, restart: true, ready: true, stopMs: true },
};
const rollout: OptionNames<RolloutOptions> = {
  canaryMs: true,
  settleMs: true,
  watchMs: true,
  readyMs: true,
  maxUnavailable: true,
};
const waits: OptionNames<GrowingWaitsOptions> = { atOnce: true, firstMs: true, factor: true, maxMs: true };
const giveUp: OptionNames<IntensityOptions> = { restarts: true, withinMs: true };
const fleet: OptionNames<FleetChoice> = { name: true, host: true, store: true, members: true, secretFile: true };

/** Where an option belongs that stands elsewhere. */
const PLACES = [
  [top, 'beside programs'],
  [program, 'in a program'],
  [rollout, 'in rollout'],
  [waits, 'in waits'],
  [giveUp, 'in giveUp'],
] as const;

/** What a configuration has that no agent reads, each with a remedy. */
export function ignoredOptions(config: object): readonly string[] {
  const { programs, ...parts } = config as Readonly<Record<string, unknown>>;
  return [
    ...ignoredIn('', top, config),
    ...Object.entries(Object(programs) as object).flatMap(([name, one]) =>
      ignoredIn(`programs.${name}.`, program, one),
    ),
    ...Object.entries({ rollout, waits, giveUp, fleet }).flatMap(([name, known]) =>
      ignoredIn(`${name}.`, known, parts[name]),
    ),
  ];
}

function ignoredIn(path: string, known: object, options: unknown): readonly string[] {
  const strange = Object.keys(Object(options) as object).filter((name) => !Object.hasOwn(known, name));
  return strange.map((name) => {
    const place = PLACES.find(([names]) => Object.hasOwn(names, name))?.[1];
    return `${path}${name} is ignored: ${place === undefined ? 'there is no such option' : `it belongs ${place}`}`;
  });
}
