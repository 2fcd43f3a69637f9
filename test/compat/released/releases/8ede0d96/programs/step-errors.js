// A saga catches the error of a step, and reads whatever a client library has put there.
import assert from 'node:assert/strict';
import { FinalError, MemoryTransactionStore, openCoordinator, saga } from 'quorate/transaction';
import { done } from '../../../program-support/tools.js';

class Busy extends FinalError {
  #desk = 4;
  _kind = 'busy';
  authUrl = '/login';
  until = new Date(9000);
  headers = new Headers({ 'retry-after': '3' });
  options = ['train'];
  desk() {
    return this.#desk;
  }
}

const trip = saga('trip', (step) =>
  step('flight', () => Promise.reject(new Busy('no seat'))).catch((error) => [
    error._kind,
    error.authUrl,
    error.until.getTime(),
    error.headers.get('retry-after'),
    error.options[0],
    error.desk(),
  ]),
);
const coordinator = openCoordinator({ store: new MemoryTransactionStore(), transactions: [trip] });
assert.deepEqual(await coordinator.run(trip, 'trip-1', null), ['busy', '/login', 9000, '3', 'train', 4]);
await coordinator.close();
done();
