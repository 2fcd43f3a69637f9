// The releases, oldest first, with the files of each. `mixed` names the programs `mixed-KIND.mjs` that the gate runs
// with a release, and `mixedIfThorough` those that the long run adds.
export const RELEASES = {
  d198248: { tarball: 'quorate-0.1.0.tgz', programs: '.', data: 'data', mixedIfThorough: ['logs'] },
  e01c831: { tarball: 'quorate-store.tgz', data: 'data-store', mixedIfThorough: ['store'] },
  '8ede0d96': {
    tarball: 'quorate-8ede0d96.tgz',
    help: 'help-8ede0d96.txt',
    programs: '8ede0d96',
    parts: 'data-8ede0d96',
    mixedIfThorough: ['logs', 'state', 'store', 'services'],
  },
  '04335d1a': {
    tarball: 'quorate-04335d1a.tgz',
    help: 'help-04335d1a.txt',
    programs: '04335d1a',
    hasExamples: true,
    parts: 'data-04335d1a',
    mixed: ['logs', 'state', 'store', 'jobs', 'streams', 'services'],
  },
  b0a24604: {
    tarball: 'quorate-b0a24604.tgz',
    help: 'help-b0a24604.txt',
    programs: 'b0a24604',
    hasExamples: true,
    parts: 'data-b0a24604',
    mixed: ['logs', 'app', 'quota', 'servers', 'services'],
    mixedIfThorough: ['state', 'store', 'jobs', 'streams'], // `app` runs the same clients
  },
};

export const LATEST = Object.keys(RELEASES).at(-1);
