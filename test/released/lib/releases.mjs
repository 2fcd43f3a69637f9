// The releases, oldest first, with the files of each. `mixed` names the programs `mixed-KIND.mjs` that it can take part in.
export const RELEASES = {
  d198248: { tarball: 'quorate-0.1.0.tgz', programs: '.', data: 'data', mixed: ['logs'] },
  e01c831: { tarball: 'quorate-store.tgz', data: 'data-store', mixed: ['store'] },
  '8ede0d96': {
    tarball: 'quorate-8ede0d96.tgz',
    help: 'help-8ede0d96.txt',
    programs: '8ede0d96',
    parts: 'data-8ede0d96',
    mixed: ['logs', 'state', 'store', 'services'],
  },
  '04335d1a': {
    tarball: 'quorate-04335d1a.tgz',
    help: 'help-04335d1a.txt',
    programs: '04335d1a',
    hasExamples: true,
    parts: 'data-04335d1a',
    mixed: ['logs', 'state', 'store', 'jobs', 'streams', 'services'],
  },
};

export const LATEST = Object.keys(RELEASES).at(-1);
