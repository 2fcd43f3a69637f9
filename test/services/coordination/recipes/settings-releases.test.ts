import { describe, expect, it, vi } from 'vitest';
import { memoryStore, Settings, type CoordinationStore } from '../../../../src/entries/coordination.ts';

it('invalid settings from a newer release are reported once, and the last valid or cached value stays in use', async () => {
  const [store, onError] = [memoryStore(), vi.fn()];
  let saved: string | null = null;
  const cache = { load: () => saved, save: (text: string) => (saved = text) };
  const check = (value: unknown): unknown => {
    if (value === 'auto') throw new Error('unknown mode');
    return value;
  };
  const open = (more = {}) => new Settings(store, 'shop', { initial: 'off', check, onError, ...more });
  const running = open();
  await running.set('on');
  await Promise.all([running.get(), open({ cache }).get()]);
  await new Settings(store, 'shop', { initial: 'off' }).set('auto');
  expect([await running.get(), await running.get()]).toMatchObject([{ value: 'on' }, { value: 'on' }]);
  expect(onError).toHaveBeenCalledOnce();
  const watch = open({ cache }).watch();
  expect(await watch.next()).toMatchObject({ value: { value: 'on' } });
  await watch.return!();
  await expect(open().get()).rejects.toThrow('unknown mode');
});

it('`get` falls back to the settings that this process last stored if newer settings are invalid', async () => {
  const store = memoryStore();
  const check = (value: unknown): unknown => {
    if (value === 'auto') throw new Error('unknown mode');
    return value;
  };
  const settings = new Settings(store, 'shop', { initial: 'off', check, onError() {} });
  await settings.set('on');
  await settings.get();
  await settings.set('off');
  await new Settings(store, 'shop', { initial: 'off' }).set('auto');
  expect(await settings.get()).toMatchObject({ version: 2, value: 'off' });
});

it('`set` warns when it replaces settings that `get` has skipped', async () => {
  const [store, log] = [memoryStore(), vi.fn()];
  const check = (value: unknown): string => (value as string).trim();
  const old = new Settings(store, 'shop', { initial: 'off', check, log, onError() {} });
  await old.set('on');
  await new Settings(store, 'shop', { initial: 0 }).set(1);
  await old.set((await old.get()).value);
  expect(log).toHaveBeenCalledOnce();
});

it('`get` falls back to the settings that this process last read if newer settings are invalid', async () => {
  const store = memoryStore();
  const writer = new Settings(store, 'shop', { initial: 0 });
  const check = (value: unknown) => 'x'.repeat(value as number).length; // throws for a negative number
  const reader = new Settings(store, 'shop', { initial: 0, check, onError() {} });
  await writer.set(3);
  await reader.get();
  await writer.set(-1);
  expect((await reader.get()).value).toBe(3);
});

describe('a field of `initial`', () => {
  const older = { discount: 0, fees: { post: 5 } };
  const newer = { discount: 0, shipping: 7, fees: { post: 5, courier: 9 } };
  const open = (store: CoordinationStore, initial: object, options = {}) =>
    new Settings<object>(store, 'shop', { initial, ...options });

  it.each([{}, { check: Object.freeze }])('that a release adds has its initial value (%#)', async (options) => {
    await using store = memoryStore();
    await open(store, older).set({ discount: 10, fees: { post: 6 } });
    const { value } = await open(store, newer, options).get();
    expect(value).toEqual({ discount: 10, shipping: 7, fees: { post: 6, courier: 9 } });
  });

  it('gives way to a default of `check`', async () => {
    await using store = memoryStore();
    await open(store, older).set(older);
    const check = (value: object) => ({ shipping: 0, ...value });
    expect((await open(store, newer, { check }).get()).value).toMatchObject({ shipping: 0 });
  });

  it('that `set` has left out stays absent, also after an edit by an older release', async () => {
    await using store = memoryStore();
    await open(store, newer).set({ discount: 10, fees: {} });
    await open(store, older).set({ discount: 20, fees: {} });
    expect((await open(store, newer).get()).value).toEqual({ discount: 20, fees: {} });
  });

  it('has its initial value after a rollback to a version from before it existed', async () => {
    await using store = memoryStore();
    await open(store, older).set(older);
    const settings = open(store, newer);
    await settings.set({ discount: 10 });
    expect([(await settings.rollback(1)).value, (await settings.get()).value]).toEqual([newer, newer]);
  });
});

describe('settings whose `initial` has more fields than the stored value', () => {
  const open = (store: CoordinationStore, initial: object) => new Settings<object>(store, 'shop', { initial });

  it('keep a field that was set to `null`', async () => {
    await using store = memoryStore();
    await open(store, { limit: 5 }).set({ limit: null });
    expect((await open(store, { limit: 5, fee: 1 }).get()).value).toEqual({ limit: null, fee: 1 });
  });

  it('keep a field absent after a rollback to the version that left it out', async () => {
    await using store = memoryStore();
    const settings = open(store, { discount: 10 });
    await settings.set({});
    await settings.set({ discount: 20 });
    await settings.rollback(1);
    expect((await settings.get()).value).toEqual({});
  });

  it('give each reader its own copy of a new field', async () => {
    await using store = memoryStore();
    await open(store, {}).set({});
    const settings = new Settings(store, 'shop', { initial: { countries: ['de'] } });
    (await settings.get()).value.countries.push('fr');
    expect((await settings.get()).value).toEqual({ countries: ['de'] });
  });

  it('restore an object that an older release dropped, although `set` had left out one of its fields', async () => {
    await using store = memoryStore();
    const newer = open(store, { fees: { post: 5, courier: 9 } });
    await newer.set({ fees: { post: 6 } });
    await open(store, {}).set({});
    expect((await newer.get()).value).toMatchObject({ fees: { post: 5 } });
  });
});
