import type { Setup } from '../app/subject.ts';
import { builds, compare } from '../compare/contender.ts';
import type { Suite } from '../harness.ts';

/* Each part of `openApp` with 64 callers, on one member in the callers' process and on PostgreSQL. */

export { SHORT_ROUNDS as defaults } from '../compare/contender.ts';

const program = new URL('../app/subject.ts', import.meta.url);

const ON_ONE_MEMBER = [
  { load: 'put a key', perSecond: 20_000 },
  { load: 'add a job', perSecond: 10_000 },
  { load: 'append a record', perSecond: 20_000 },
  { load: 'run a command', perSecond: 20_000 },
  { load: 'run a saga', perSecond: 3000, priming: 6 },
  { load: 'start and first write', perSecond: 1, unit: 'ms' as const },
];

const FROM_WEB = [{ load: 'one-step saga from a web process', perSecond: 10, unit: 'ms' as const }];

const suite: Suite = () => [
  ...compare('one member', ON_ONE_MEMBER, builds<Setup>(program, 'one member')),
  ...compare('PostgreSQL', [{ load: 'run a saga', perSecond: 2000 }], builds<Setup>(program, 'PostgreSQL')),
  ...compare('three members', FROM_WEB, builds<Setup>(program, 'web and members')),
  ...compare('PostgreSQL', FROM_WEB, builds<Setup>(program, 'web and PostgreSQL')),
];

export default suite;
