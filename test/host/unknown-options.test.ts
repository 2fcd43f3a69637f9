import { expect, it, onTestFinished, vi } from 'vitest';
import { isTypoOf, warnOfUnknownOptions } from '../../src/host/unknown-options.js';

it.each(['wieght', 'weigt', 'weightt', 'Weight', 'waight', 'eight'])('%s is a typo of weight', (name) => {
  expect(isTypoOf(name, 'weight')).toBe(true);
});

it.each(['width', 'weighted', 'wiehgt', ''])('"%s" is not a typo of weight', (name) => {
  expect(isTypoOf(name, 'weight')).toBe(false);
});

it('remembers the last 100 warnings, and repeats only others', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const pass = (i: number): void => warnOfUnknownOptions('call', { [`extra${i}`]: 1 }, {});
  for (let i = 0; i <= 100; i++) pass(i);
  warn.mockClear();
  pass(1);
  pass(0);
  expect(warn.mock.calls.map(([message]) => message)).toEqual([expect.stringMatching(/^extra0 /)]);
});
