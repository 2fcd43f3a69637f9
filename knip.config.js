/** @type {import('knip').KnipConfig} */
export default {
  workspaces: {
    // Configuration files are found without being listed here.
    '.': {
      entry: [
        'src/{index,entries/**/*}.ts',
        'scripts/*/main.ts',
        'scripts/{checks/size,guides/llms,guides/quorum-guide,site/search}.ts',
        'scripts/matrix/programs/*',
        'scripts/{build/when-needed,tests/count,site/plugin}.js',
        'typedoc.site.js',
        'docs/pictures/draw-*.ts',
        'examples/*/main.ts',
        'examples/seats/{serve,page/page}.ts',
        'test/**/*.test.ts',
        'test/e2e/{orms,frameworks}/install.ts',
        'test/conventions/{tables,mistakes}/*.ts',
        'test/conventions/two-copies-bundle.ts',
        'test/support/commands/*.ts',
        'test/e2e/browser/page.ts',
        'test/stress/mutation/vitest.config.ts',
        'test/tooling/first-calls.ts',
        'test/services/app/hosted-program.ts',
        'test/compat/{check,data/freeze,mixed/scenarios/*}.mjs',
        'test/compat/lib/{server-keeper.ts,*.mjs}',
        'test/replication/state/stateful-set/pod-program.ts',
        'test/services/jobs/redis/one-job.ts',
        'test/services/kubernetes/candidate-process.ts',
        'test/services/stream/redis/one-record.ts',
        'test/{e2e/process/{file-journal-writer,shutdown-program,stopping-member,store-waiter},id/{print-gpid,thread-ids},services/{jobs,stream}/kill-process,services/primary-backup/node-process,transport/cluster-workers,stress/heartbeats/beating-thread,tools/supervisor/upgrading-agent}.ts',
      ],
      project: [
        'src/**/*.ts',
        'test/**/*.ts',
        'test/compat/{documented,lib}/*.mjs',
        'examples/**/*.ts',
        'scripts/**/*.{ts,js,mjs,cjs}',
        '*.{ts,js}',
      ],
      // Tests and scripts load or run them by name.
      ignoreDependencies: ['yjs', '@automerge/automerge', 'typescript-least', 'terser', 'better-sqlite3'],
    },
    bench: {
      entry: ['suites/*.ts', 'compare/release.js', 'proxy/{program.js,fetching.ts}'],
      project: ['**/*.{ts,js}'],
    },
  },
  // Packages of their own, which only their tests install.
  ignore: ['test/e2e/{orms,frameworks}/**', 'test/e2e/consumers/projects/**'],
  // Programs of the operating system.
  ignoreBinaries: ['apt-get', 'dpkg', 'etcd', 'mount', 'nginx', 'nsenter', 'systemd-notify', 'umount'],
  // A deprecated name is a second export of the same value.
  exclude: ['duplicates'],
  ignoreExportsUsedInFile: { interface: true, type: true },
};
