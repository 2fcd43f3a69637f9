import { Console } from 'node:console';
import { Writable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { consoleLog, countLines, type Logger } from '../../../src/entries/metrics.ts';
import { installFrameworks } from './install.ts';

installFrameworks();
const { pino } = await import('pino');
const { createLogger, format, transports } = (await import('winston')).default;

describe.each<[string, (stream: Writable) => Logger]>([
  ['console', (stream) => new Console(stream)],
  ['consoleLog', (stream) => consoleLog(new Console(stream))],
  ['pino', (stream) => pino(stream)],
  ['a pino child logger', (stream) => pino(stream).child({ part: 'a' })],
  ['winston', (stream) => createLogger({ transports: new transports.Stream({ stream }) })],
  [
    'a winston child logger with splat',
    (stream) =>
      createLogger({
        format: format.combine(format.splat(), format.json()),
        transports: new transports.Stream({ stream }),
      }).child({ part: 'a' }),
  ],
])('logging to %s', (_, make) => {
  const lineOf = (event: string, fields?: Record<string, unknown>): Promise<string> =>
    new Promise((resolve) => {
      countLines(make(new Writable({ write: (chunk) => resolve(String(chunk)) })))('warn', event, fields);
    });

  it.each(['GET /caf%c3%a9', '%s %d %j %o', '100%% or 5%'])(
    'logs the message %s verbatim, with its fields',
    async (event) => {
      const line = await lineOf(event, { status: 'gone' });
      expect(line).toContain(event);
      expect(line).toMatch(/status.*gone/);
      expect(await lineOf(event)).toContain(event);
    },
  );

  it('logs errors in any field, with their codes and causes', async () => {
    const error = Object.assign(new Error('outer', { cause: new Error('disk full') }), { code: 'ENOSPC' });
    const line = await lineOf('failed', { error, last: new AggregateError([new Error('refused')], 'all') });
    for (const part of ['outer', 'disk full', 'ENOSPC', 'refused', 'loggers.long.test']) expect(line).toContain(part);
  });

  it('logs an error that is its own cause', async () => {
    const error = new Error('circle');
    expect(await lineOf('failed', { error: Object.assign(error, { cause: error }) })).toContain('circle');
  });

  it("preserves fields whose names clash with the logger's own fields", async () => {
    const line = await lineOf('changed', { level: 'gold', msg: 'first', message: 'second' });
    const read = line.startsWith('{') ? JSON.stringify(JSON.parse(line)) : line;
    for (const part of ['changed', 'gold', 'first', 'second']) expect(read).toContain(part);
    expect(read).not.toContain('"level":"gold"');
  });
});
