import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Application, TSConfigReader } from 'typedoc';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Entry } from '../../scripts/search/entries.js';
import options from '../../typedoc.site.js';

const SOURCE = `
import { Emitter } from './emitter.js';
export interface ShopOptions {
  /** How long. @defaultValue 50 */
  waitMs?: number;
  zone: string;
  name: string;
}
export interface ShopEvents { sold: [item: string] }
export interface CartOptions { a?: 1; b?: 1; c?: 1; d?: 1; e?: 1; owner: string }
/** @group Inner */
export class Base extends Emitter<ShopEvents> {}
/**
 * Sells things.
 *
 * \`\`\`ts
 * const shop = await Shop.open(options); shop.ready(); shop.stock(3); shop.sell({});
 * \`\`\`
 */
export declare class Shop extends Base {
  private constructor();
  cart(options: CartOptions): Cart;
  sell(options: { discount?: number }): void;
  ready(): void;
  stock(count: number): void;
  static open(options: ShopOptions): Promise<Shop>;
}
/** Holds things. */
export interface Cart { pay(): void }
/** Nothing is left.\n\nCode \`sold-out\`. */
export class SoldOutError extends Error {}
/** @group Machine */
export class ShopMachine {}
/** Sells.\n@deprecated Use \`Shop\`. */
export class Kiosk {}
`;

const folder = mkdtempSync(join(tmpdir(), 'api-pages-'));
const page = (path: string): string => readFileSync(join(folder, 'out/shop', `${path}.md`), 'utf8');

beforeAll(async () => {
  const tsconfig = join(folder, 'tsconfig.json');
  writeFileSync(tsconfig, JSON.stringify({ compilerOptions: { lib: ['es5'], types: [] } }));
  writeFileSync(join(folder, 'shop.ts'), SOURCE);
  writeFileSync(join(folder, 'emitter.ts'), 'export class Emitter<Events> { getMaxListeners() {} }');
  const settings = {
    ...options,
    tsconfig,
    entryPoints: [join(folder, 'shop.ts')],
    externalPattern: ['**/node_modules/**', '**/emitter.ts'],
    alwaysCreateEntryPointModule: true,
    out: join(folder, 'out'),
  };
  const app = await Application.bootstrapWithPlugins(settings, [new TSConfigReader()]);
  await app.generateOutputs((await app.convert())!);
}, 60_000);

afterAll(() => {
  rmSync(folder, { recursive: true });
});

it('a class page shows the import, factory, main methods, events and details in that order', () => {
  const outline = page('classes/Shop').match(/^import|(?<=^#{2,3} )[\w ]+|(?<=^\| \*\*`)\w+/gm);
  expect(outline?.join(', ')).toBe(
    'import, Create, open, zone, name, waitMs, Main methods, stock, sell, discount, ready, Events, sold, Details, Methods, cart',
  );
});

it('an option shows its default', () => {
  expect(page('classes/Shop')).toContain('How long. **Default** `50`');
});

it('the API pages hide emitter methods and internal types', () => {
  expect(page('classes/Shop') + page('index')).not.toMatch(/getMaxListeners|Base/);
});

it('the page of a type without a constructor shows its factory, and collapses long option lists', () => {
  expect(page('interfaces/Cart')).toMatch(/Returned by \[`Shop.cart\(\)`[^]*`owner`[^]*::: details 5 /);
});

function searchEntries(): [string, Entry][] {
  return JSON.parse(readFileSync(join(folder, 'out/search.json'), 'utf8')) as [string, Entry][];
}

it.each([
  ['an option', /interfaces\/ShopOptions.html#(property-)?waitms$/, 'ShopOptions.waitMs'],
  ['an option without a page', /classes\/Shop.html#sell$/, 'discount'],
  ['a method', /classes\/Shop.html#sell$/, 'Shop.sell'],
  ['an error code', /classes\/SoldOutError.html#soldouterror$/, 'SoldOutError,sold-out'],
])('the search index has %s', (_, address, expected) => {
  expect(JSON.stringify(searchEntries().find(([other]) => address.test(other)))).toContain(expected);
});

it('the search index has no machine, inner or deprecated name', () => {
  expect(searchEntries().filter(([, { title }]) => /ShopMachine|Base|Kiosk/.test(title))).toEqual([]);
});
