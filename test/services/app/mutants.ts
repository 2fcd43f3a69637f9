import type { Mutant } from '../../mutants.js';

const suite = 'test/services/app/open.test.ts';

/** Bugs of the opener of apps. */
export const appMutants: readonly Mutant[] = [
  {
    name: 'TLS that accepts any caller counts as protection',
    suite,
    file: 'services/app/node/cluster.ts',
    find: ' && tls.clientCertificates !== false',
    replace: '',
  },
  {
    name: 'consumers give up within minutes',
    suite,
    file: 'services/app/create-app.ts',
    find: '(RECORD_ATTEMPTS)',
    replace: '(JOB_ATTEMPTS)',
  },
  {
    name: 'apps with different prefixes share their limits',
    suite,
    file: 'services/app/node/sql.ts',
    find: ', table: tables.limits',
    replace: '',
  },
];
