import { openConfig, type ConfigSource } from '../../../src/entries/config.ts';
import { environment, file } from '../../../src/entries/config/node.ts';
import type { Tables } from '../table.ts';

const schema = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const;

/** Opens a config whose source responds `answers` times and then hangs. */
function open(more: object, answers = Infinity) {
  const read: ConfigSource['read'] = () => (answers-- > 0 ? { values: {} } : new Promise(() => {}));
  return openConfig({ schema, sources: [{ name: 'source', read }], ...more });
}

export default {
  'quorate/config': {
    plain: `ConfigError Secret defaults secret sharedSettings`,
    rows: {
      openConfig: {
        make: (more) => open(more),
        waits: {
          call: { prepare: () => ({ call: (options) => open(options, 0) }) },
          reload: {
            async prepare({ keep }) {
              const config = keep(await open({}, 1));
              return { call: (options) => config.reload(options) };
            },
          },
        },
        fails: async (options, { keep }) =>
          keep(await open({ refreshMs: 1, settleMs: 0, timeoutMs: 5, ...options }, 1)),
      },
    },
  },
  'quorate/config/node': {
    plain: `flags`,
    rows: {
      environment: { make: environment },
      file: { make: (more) => file('settings.json', more) },
    },
  },
} satisfies Tables;
