import { describe, expect, it } from 'vitest';
import { follow } from './endpoints-fixture.ts';
import { page } from './list-watch-fixtures.ts';

describe('a list request', () => {
  it('is abandoned after 1000 pages', async () => {
    const { api, errors } = await follow([], {}, () => page([], 'again'));
    expect([api.requests.length, errors[0]!.message]).toEqual([1000, expect.stringContaining('more than 1000 pages')]);
  });
});
