import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defaults, openConfig, type ConfigSource } from '../../../src/entries/config.js';
import { environment, file } from '../../../src/entries/config/node.js';
import { temporaryFiles } from './node/temporary-folder.js';

const write = temporaryFiles();
const shell = environment({ variables: { SET: 'v', EMPTY: '', RAW: 'a${SET}$$' } });

async function read(...sources: ConfigSource[]): Promise<{ value: Record<string, unknown>; warnings: string[] }> {
  const warnings: string[] = [];
  const schema = z.record(z.string(), z.unknown());
  await using config = await openConfig({ schema, sources, log: (_, message) => warnings.push(message) });
  return { value: config.value, warnings };
}

describe('a reference', () => {
  const REFUSED = null;

  it.each([
    [':-x', 'v', 'x', 'x'],
    ['-x', 'v', '', 'x'],
    [':=x', 'v', 'x', 'x'],
    ['=x', 'v', '', 'x'],
    [':+x', 'x', '', ''],
    ['+x', 'x', 'x', ''],
    [':?x', 'v', REFUSED, REFUSED],
    ['?x', 'v', '', REFUSED],
    [':x', 'v', '', 'x'],
    ['', 'v', '', REFUSED],
  ])('with %j gives %j if set, %j if empty and %j if unset', async (form, ...wanted) => {
    const results = ['SET', 'EMPTY', 'UNSET'].map((name) =>
      read(defaults({ a: `\${${name}${form}}` }), shell).then(
        ({ value }) => value['a'],
        () => REFUSED,
      ),
    );
    expect(await Promise.all(results)).toEqual(wanted);
  });

  it.each([
    ['${A:-127.0.0.1}', '127.0.0.1'],
    ['${A:-30s}', '30s'],
    ['${A:-0}', '0'],
    ['${A-http://api:80}', 'http://api:80'],
    ['${api-http://api:80}', 'http://api:80'],
    ['${A:-${B-${SET:+x}}y}', 'xy'],
    ['${A:=x}${A}', 'xx'],
    ['${SET:-${A:?unused}}', 'v'],
    ['${RAW}', 'a${SET}$$'],
    ['${max-size}', 5],
    ['${min-size:3}', '3'],
    ['${offset:-1}', '-1'],
    ['${A: -5}', ' -5'],
    ['${A:12:30}', '12:30'],
    ['${A:1000:1000}', '1000:1000'],
  ])('%s is %j', async (a, wanted) => {
    expect(await read(defaults({ a, maxSize: 5 }), shell)).toEqual({ value: { a: wanted, maxSize: 5 }, warnings: [] });
  });

  it.each(
    '#SET !SET SET#x SET%x SET/x/y SET^^ SET,, SET@Q SET[0] SET:1:2 SET:0:12 A#*: A%:* A/:/x'.split(' '), //
  )('${%s} is refused', async (form) => {
    await expect(read(defaults({ a: `\${${form}}` }), shell)).rejects.toThrow('a form of the shell');
  });

  it('says which variable is required, and why', async () => {
    await expect(read(defaults({ a: '${KEY:?ask Ann}' }))).rejects.toThrow('a (defaults): needs KEY: ask Ann');
  });

  it('does not take a misspelled name with a hyphen for a default', async () => {
    await expect(read(defaults({ a: '${max-siez}', maxSize: 5 }))).rejects.toThrow('not there');
  });

  it('is loud where :- could be a minus sign', async () => {
    expect(await read(defaults({ a: '${PORT:-8080}', b: '${offset:-5}' }))).toEqual({
      value: { a: '8080', b: '-5' },
      warnings: [expect.stringMatching(/^a \(defaults\): .*as a shell does/), expect.stringMatching(/^b .*as a sign/)],
    });
    await expect(read(defaults({ a: '${RETRIES:-1}' }))).rejects.toThrow('write ${name:1} or ${name: -1}');
    expect(await read(defaults({ a: '${SET:-1}' }), shell)).toEqual({ value: { a: 'v' }, warnings: [] });
  });

  it.each(['port', 'PORT'])('in the setting %s means the variable of that name', async (name) => {
    const source = defaults({ [name]: '${PORT:8080}' });
    expect(await read(source)).toEqual({ value: { [name]: '8080' }, warnings: [] });
    expect((await read(source, environment({ variables: { PORT: '1' } }))).value).toEqual({ [name]: '1' });
  });

  it('to a variable takes its default, not a setting of a similar name', async () => {
    expect(await read(defaults({ port: 80, db: { port: '${PORT:5432}' }, url: 'h:${PORT}' }))).toEqual({
      value: { port: 80, db: { port: '5432' }, url: 'h:80' },
      warnings: [expect.stringMatching(/^db\.port .*PORT is not set/), expect.stringMatching(/^url .*PORT is not set/)],
    });
  });
});

describe('a .env file', () => {
  const dotenv = (text: string, prefix = ''): ConfigSource => file(write('.env', text), { prefix });

  it('chains references in any order, also for other sources', async () => {
    const chain = dotenv('URL=${ORIGIN}/done\nORIGIN="https://${HOST}"\nHOST=${NONE:-${RAW}}', 'SHOP_');
    expect(await read(chain, defaults({ a: '${URL}' }), shell)).toEqual({
      value: { a: 'https://a${SET}$$/done' },
      warnings: [],
    });
  });

  it('extends a variable of an earlier source, and gives one a default', async () => {
    const { value } = await read(shell, dotenv('SET=${SET}:x\nA=${SET}\nB=${B:-b}\nC=${B}'));
    expect(value).toEqual({ set: 'v:x', a: 'v:x', b: 'b', c: 'b' });
  });

  it('takes single quotes literally', async () => {
    const { value, warnings } = await read(dotenv("A='$SET$$ ${x'\nB=${A}\nC='${SET}$${'"), shell);
    expect(value).toEqual({ a: '$SET$$ ${x', b: '$SET$$ ${x', c: '${SET}$${' });
    expect(warnings).toEqual([expect.stringContaining('.env:3: ')]);
  });

  it.each([
    ['x/$SET/y', 'x/v/y'],
    ['${NONE:-$SET}', 'v'],
    ['pa$WORD', 'pa$WORD'],
    ['pa$word', 'pa$word'],
    ['pa$$SET', 'pa$$SET'],
    ['pa\\$SET', 'pa\\$SET'],
  ])('reads %s as %s, and warns without the value', async (text, a) => {
    const { value, warnings } = await read(dotenv(`A=${text}`), shell);
    expect([value, warnings]).toEqual([{ a }, [expect.stringContaining('.env:1: ')]]);
    expect(warnings[0]).not.toContain(text);
  });

  it('refuses a circle, and growth without a limit', async () => {
    await expect(read(dotenv('A=${B}\nB=${A}'))).rejects.toThrow('the settings are refused');
    const doubled = Array.from({ length: 60 }, (_, i) => `A${i + 1}=\${A${i}}\${A${i}}`).join('\n');
    await expect(read(dotenv(`A0=x\n${doubled}`, 'X'), defaults({ a: '${A60}' }))).rejects.toThrow('too large');
  });
});

it('other files keep $$ and $NAME, and warn', async () => {
  expect(await read(file(write('a.yaml', '# $SET\na: x$$y\nb: $SET\nc: $${x}')), shell)).toEqual({
    value: { a: 'x$$y', b: '$SET', c: '${x}' },
    warnings: [expect.stringContaining('a.yaml:2: '), expect.stringContaining('a.yaml:3: ')],
  });
});
