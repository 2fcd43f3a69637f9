import { expect, it } from 'vitest';
import { Tasks } from '../../../../src/entries/coordination.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { Owners } from '../owners.ts';

it('`maxTasks` is enforced even without permission to count keys', async () => {
  const store = new Owners().open({ count: () => Promise.reject(new QuorateError('unauthorized', 'no counting')) });
  const tasks = new Tasks(store, 'letters', { maxTasks: 3 });
  for (const id of ['a', 'b', 'c']) await tasks.add(id, null);
  await tasks.remove('a');
  await tasks.add('d', null);
  await expect(tasks.add('e', null)).rejects.toMatchObject({ code: 'overloaded' });
});
