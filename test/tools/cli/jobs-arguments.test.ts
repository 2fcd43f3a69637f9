import { expect, it } from 'vitest';
import { parseJobsCommand } from '../../../src/tools/cli/jobs/arguments.ts';
import { runCommand } from '../../../src/tools/cli/run.ts';

async function quorate(line: string): Promise<[code: number, text: string]> {
  let text = '';
  const print = (more: string): void => void (text += more);
  return [await runCommand(line.split(' '), { out: print, error: print }), text];
}

it.each(['jobs --help', 'help jobs', 'jobs retry -h', '--help'])('quorate %s explains the commands', async (line) => {
  expect(await quorate(line)).toEqual([0, expect.stringContaining('quorate jobs retry QUEUE')]);
});

it.each([
  ['jobs', 'no engine is given'],
  ['jobs purge mail', 'jobs needs one of queues, list'],
  ['jobs constructor', 'jobs needs one of'],
  ['jobs show mail', 'takes QUEUE and ID, found mail'],
  ['jobs pause mail bills', 'takes QUEUE, found mail bills'],
  ['jobs add mail 1 --delay= --database sqlite:x', '--delay must be a number'],
  ['jobs --database sqlite:x --cluster c', '--cluster works only with --member'],
  ['jobs clear mail', 'takes QUEUE and --state'],
  ['jobs clear mail --state waiting --key k', '--key is not an option of jobs clear'],
  ['jobs cancel mail', 'takes QUEUE and ids'],
  ['jobs retry mail', 'either ids or --all'],
  ['jobs retry mail a --all', 'either ids or --all'],
  ['jobs remove mail --all', '--all is not an option of jobs remove'],
  ['jobs list mail --create', '--create is not an option of jobs list'],
  ['jobs list mail --state failed --store redis://x', '--state must be one of'],
  ['--limit 0 jobs list mail --store redis://x', '--limit must be a number from 1'],
  ['jobs add mail {to:1} --store redis://x', 'the input must be JSON'],
  ['jobs add mail 1 --priority 1001 --store redis://x', '--priority must be'],
  ['jobs --store redis://x --database sqlite:x', 'name two engines'],
  ['jobs --store redis://x --prefix t', '--prefix works only with --database'],
  ['jobs --store etcd://user:hidden@x', 'must name Redis'],
  ['cluster start --group raft --member a=x:1', 'accepts only --group jobs'],
  ['cluster start --group jobs --etcd-port 1 --member a=x:1', '--etcd-port needs a store'],
])('quorate %s is a usage error', async (line, message) => {
  const [code, text] = await quorate(line);
  expect([code, text]).toEqual([2, expect.stringContaining(message)]);
  expect(text).not.toContain('hidden');
});

it('`quorate jobs` prefers flags to environment variables, and rejects conflicting variables', () => {
  const environment = { QUORATE_MEMBERS: 'a=x:1', QUORATE_DATABASE: 'sqlite:x' };
  expect(parseJobsCommand(['--store', 'redis://x'], environment)?.at).toMatchObject({ url: 'redis://x' });
  expect(parseJobsCommand([], { ...environment, QUORATE_MEMBERS: '' })?.at).toEqual({ database: 'sqlite:x' });
  expect(() => parseJobsCommand([], environment)).toThrow('QUORATE_MEMBERS and QUORATE_DATABASE name two engines');
});

it('`jobs add` interprets --delay as seconds', () => {
  const call = parseJobsCommand('add mail 1 --delay 1.5 --store redis://x'.split(' '), {});
  expect(call).toMatchObject({ mayBeNew: false, action: { input: 1, options: { delayMs: 1500, priority: 0 } } });
});

it.each([
  ['--database sqlite:y --prefix p', { at: { database: 'sqlite:y', prefix: 'p' } }],
  ['list mail --state done', { action: { states: ['done'], limit: 100 } }],
  ['add mail --priority=-3', { action: { input: undefined, options: { priority: -3 } } }],
])('parses quorate jobs %s as %j', (line, meaning) => {
  expect(parseJobsCommand(line.split(' '), { QUORATE_DATABASE: 'sqlite:x' })).toMatchObject(meaning);
});
