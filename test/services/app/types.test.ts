import { expectTypeOf, it } from 'vitest';
import { openApp, type App, type RunningApp, type AppOptions } from '../../../src/entries/app.ts';
import { counter, defineState } from '../../../src/entries/state.ts';

const state = defineState({ n: counter() }, { add: ({ n }, by: number) => n.add(by) }, {});
type Untyped = ReturnType<typeof JSON.parse>;

it('openApp keeps the type of the state if the URL is untyped', () => {
  const options = { state, timeoutMs: 5000 };
  const withInferred = (url: Untyped) => openApp(url, options);
  const withDeclared = (url: Untyped, declared?: AppOptions<typeof state>) => openApp(url, declared);
  expectTypeOf(withInferred).returns.resolves.toEqualTypeOf<RunningApp<typeof state>>();
  expectTypeOf(withDeclared).returns.resolves.toEqualTypeOf<RunningApp<typeof state>>();
});

it('openApp returns an app with a database if the database is untyped', () => {
  const open = async (database: Untyped) => (await openApp(database, { timeoutMs: 5000 })).database;
  expectTypeOf(open).returns.resolves.toEqualTypeOf<NonNullable<App['database']>>();
});
