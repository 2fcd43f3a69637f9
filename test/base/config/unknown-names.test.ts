import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defaults, openConfig, type ConfigSource } from '../../../src/entries/config.ts';
import { environment, file, flags } from '../../../src/entries/config/node.ts';
import { temporaryFiles } from './node/temporary-folder.ts';

const write = temporaryFiles();
const dotenv = (text: string): ConfigSource => file(write('.env', text));
const schema = z.object({
  port: z.number().optional(),
  timeoutMs: z.number().default(5),
  hosts: z.array(z.string()).optional(),
  database: z.object({ url: z.string().optional() }).optional(),
});

async function read(...sources: ConfigSource[]): Promise<{ value: z.infer<typeof schema>; warnings: string[] }> {
  const warnings: string[] = [];
  await using config = await openConfig({ schema, sources, log: (_, message) => warnings.push(message) });
  return { value: config.value, warnings };
}

describe('a name that the schema does not know', () => {
  it.each<[string, () => ConfigSource]>([
    ['references in a .env file', () => dotenv('PORT=80\nIMAGE=shop:${SHA}\nPS1=${PWD##*/}')],
    ['a # or $ in a .env file', () => dotenv('PORT=80\nCOLOR=#fff\nKEY=pa$word')],
    ['two spellings in a .env file', () => dotenv('PORT=80\nno_proxy=a\nNO_PROXY=a')],
    ['a prefixed variable', () => environment({ prefix: 'S_', variables: { S_PORT: '80', S_IMAGE: '${SHA}' } })],
    ['a nested setting', () => defaults({ port: 80, database: { template: '${row}' } })],
  ])('causes no error or warning: %s', async (_, source) => {
    expect(await read(source())).toMatchObject({ value: { port: 80 }, warnings: [] });
  });

  it('assigns no variable', async () => {
    expect((await read(defaults({ other: '${A:=1}', port: '${A:-2}' }))).value.port).toBe(2);
  });
});

describe('a schema that passes unknown names on', () => {
  const loose = z.looseObject({ port: z.number().default(80) });

  it('gets the variables of a .env file expanded, or unchanged if that fails', async () => {
    await using config = await openConfig({ schema: loose, sources: [dotenv('PORT=1\nURL=h:${PORT}\nIMAGE=${SHA}')] });
    expect(config.value).toEqual({ port: 1, url: 'h:1', image: '${SHA}' });
  });

  it('does not hide a misspelled setting', async () => {
    const sources = [environment({ prefix: 'S_', variables: { S_PROT: '1' } })];
    await expect(openConfig({ schema: loose, sources })).rejects.toThrow('did you mean port?');
  });
});

describe('a name that resembles a setting', () => {
  it.each<[string, () => ConfigSource[]]>([
    ['port', () => [file(write('a.json', '{ "prot": 1 }'))]],
    ['port', () => [defaults({ port: 1 }), flags(['--prot', '2'])]],
    ['timeoutMs', () => [defaults({ timeout: 1 })]],
    ['database.url', () => [environment({ prefix: 'S_', variables: { S_DATABASE_URL: 'u' } })]],
  ])('is rejected if it would have changed %s (%#)', async (setting, sources) => {
    const withDatabase = [defaults({ database: {} }), ...sources()];
    await expect(read(...withDatabase)).rejects.toThrow(`is not a setting; did you mean ${setting}?`);
  });

  it.each<[string, () => ConfigSource[]]>([
    ['its own source has the setting too', () => [defaults({ host: 'a', hosts: ['b'] })]],
    ['a later source has the setting', () => [defaults({ prot: 1 }), defaults({ port: 2 })]],
    ['a reference uses it', () => [defaults({ host: 'a', database: { url: 'pg://${host}' } })]],
    ['a reference uses its variable', () => [dotenv('HOST=a\nDATABASE__URL=pg://${HOST}')]],
  ])('is accepted if %s', async (_, sources) => {
    expect((await read(...sources())).warnings).toEqual([]);
  });

  it('causes a warning in variables without a prefix, which other programs share', async () => {
    expect((await read(dotenv('HOST=a'))).warnings).toEqual([expect.stringContaining('did you mean hosts?')]);
  });
});

describe('a variable of a .env file that a later environment does not read', () => {
  it.each(['PORT=1', 'BASE=1\nPORT=${BASE}'])('is rejected if the environment has another value: %j', async (text) => {
    await expect(read(dotenv(text), environment({ variables: { PORT: '2' } }))).rejects.toThrow(
      "is not overridden by the environment's PORT; pass prefix or names",
    );
  });

  it.each([
    ['PORT=1', '1'],
    ['PORT=1', ''],
    ['BASE=1\nPORT=${BASE}', '1'],
    ['PORT=${PORT:-5}', '1'],
  ])('is accepted as %j if the environment has %j', async (text, PORT) => {
    expect((await read(dotenv(text), environment({ variables: { PORT } }))).value.port).toBe(1);
  });
});

describe('the limit on nesting', () => {
  const name = (levels: number, separator: string): string => Array<string>(levels).fill('a').join(separator);
  const sources: [string, (levels: number) => ConfigSource][] = [
    ['a dotted TOML key', (levels) => file(write('a.toml', `${name(levels, '.')} = 1`))],
    ['a TOML table', (levels) => file(write('a.toml', `[${name(levels - 1, '.')}]\na = 1`))],
    ['YAML', (levels) => file(write('a.yaml', `${'{a: '.repeat(levels)}1${'}'.repeat(levels)}`))],
    ['a .env name', (levels) => dotenv(`${name(levels, '__')}=1`)],
    ['a variable', (levels) => environment({ prefix: '', variables: { [name(levels, '__')]: '1' } })],
    ['a mapped variable', (levels) => environment({ names: { A: name(levels, '.') }, variables: { A: '1' } })],
    ['a flag', (levels) => flags([`--${name(levels, '.')}=1`, `--${name(levels, '.').slice(0, -1)}b=1`])],
  ];

  it.each(sources)('admits 100 levels in %s', async (_, source) => {
    await expect(read(source(100))).resolves.toBeDefined();
  });

  it.each(sources)('rejects more levels in %s', async (_, source) => {
    for (const levels of [101, 20_000]) await expect(read(source(levels))).rejects.toThrow('more than 100 levels');
  });

  it('rejects a JSON string with too many levels', async () => {
    const hosts = `${'['.repeat(20_000)}${']'.repeat(20_000)}`;
    await expect(read(defaults({ hosts }))).rejects.toMatchObject({ code: 'invalid-config' });
  });

  it('rejects groups that references nest too deeply', async () => {
    const nest = (value: unknown, levels: number): unknown => (levels === 0 ? value : { a: nest(value, levels - 1) });
    const chain = Array.from({ length: 90 }, (_, i) => [`g${i}`, nest(i === 89 ? 1 : `\${g${i + 1}}`, 90)] as const);
    await expect(read(defaults({ ...Object.fromEntries(chain), database: '${g0}' }))).rejects.toThrow('100 levels');
  });
});
