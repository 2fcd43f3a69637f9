import { expect, it } from 'vitest';
import { parseAnswer } from '../../../src/host/sessions/answer.ts';
import { DEFAULT_LIMITS } from '../../../src/host/sessions/limits.ts';

const opened = { type: 'opened', session: 3, used: false, limits: DEFAULT_LIMITS };

it.each([
  { session: 1.5 },
  { used: 0 },
  { limits: null },
  { limits: { maxSessions: 1 } },
  { type: 'refused', code: 'toString' },
])('`parseAnswer` rejects %j as malformed, with an unknown outcome', (fields) => {
  expect(parseAnswer(opened)).toEqual(opened);
  expect(() => parseAnswer({ ...opened, ...fields })).toThrow(
    expect.objectContaining({ code: 'malformed', outcome: 'unknown' }),
  );
});
