import { expect, it } from 'vitest';
import { exportsOf, findBetaTypesInStablePaths, isStable, readStableGuides } from './stable-paths.ts';

/** For each guide, the beta paths that some of its sections are about, apart from those in its `api`. */
const BETA_SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  'clocks.md': ['quorate/coordination'], // a broadcast among the members of a registry
  'core.md': ['quorate/app', 'quorate/jobs'], // the shutdown of an app, and the rules for handlers
  'databases.md': ['quorate/app'], // the branches of a saga
  'errors.md': ['quorate/coordination'], // the outcome of work under a lock
  'frameworks.md': ['quorate/inspect', 'quorate/metrics'], // mounting the status page and the metrics
  'host.md': ['quorate/testing'], // running a bare machine in virtual time
  'session-tokens.md': ['quorate/merge', 'quorate/merge/replica', 'quorate/state', 'quorate/state/node'], // its replicas
};

const guides = readStableGuides();
const subjectsOf = ({ file, paths }: (typeof guides)[number]): string[] => [...paths, ...(BETA_SUBJECTS[file] ?? [])];

it('the public signatures of stable paths name no type that only beta paths export', () => {
  expect(findBetaTypesInStablePaths()).toEqual([]);
});

it('the guide of a stable path imports from a beta path only if it is about that path', () => {
  expect(guides.map(({ file }) => file)).toEqual(expect.arrayContaining(['raft.md', 'transport.md', 'core.md']));
  const strays = guides.flatMap((guide) =>
    guide.imports
      .filter(({ path }) => !isStable(path) && !subjectsOf(guide).includes(path))
      .map(({ name, path }) => `${guide.file} imports ${name} from ${path}`),
  );
  expect(strays).toEqual([]);
});

it('the paths of a stable guide export every type and error that the guide needs', () => {
  // errors.md lists the errors of all paths.
  const missing = guides
    .filter(({ file }) => file !== 'errors.md')
    .flatMap((guide) => {
      const exported = new Set(subjectsOf(guide).flatMap((path) => exportsOf(path).map(({ name }) => name)));
      // A type that another stable part owns, such as `Heartbeats`, comes with that part.
      const types = guide.imports.filter(({ isType, path }) => isType && /^quorate\/(core|host)$/.test(path));
      const needed = [...guide.errors, ...types.map(({ name }) => name)];
      return needed.filter((name) => !exported.has(name)).map((name) => `${guide.file} needs ${name}`);
    });
  expect(missing).toEqual([]);
});
