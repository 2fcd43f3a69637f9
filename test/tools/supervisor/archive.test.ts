import { expect, it } from 'vitest';
import { isWorthRetrying } from '../../../src/tools/supervisor/agent/archive.ts';

it('a download is retried only after a network error, status 429 or a server error', () => {
  const temporary = [new TypeError('fetch failed'), { status: 429 }, { status: 500 }];
  const permanent = [new Error('wrong digest'), { status: 403 }, { status: 404 }];
  expect([...temporary, ...permanent].filter(isWorthRetrying)).toEqual(temporary);
});
