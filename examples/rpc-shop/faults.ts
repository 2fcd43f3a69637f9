import type { Faults } from '../helpers/faults.ts';
import type { Customers } from './customers.ts';
import type { Shop } from './shop.ts';

/** The shop and its customers. */
export interface ShopScene {
  readonly shop: Shop;
  readonly customers: Customers;
}

/** The faults that the user can toggle, by name. */
export const FAULTS: Faults<ShopScene> = {
  slow: {
    what: 'each payment takes 3 seconds',
    on: ({ shop }) => shop.set({ paymentMs: 3000 }),
    off: ({ shop }) => shop.set({ paymentMs: 5 }),
  },
  broken: {
    what: 'all payments fail',
    on: ({ shop }) => shop.set({ paymentFails: true }),
    off: ({ shop }) => shop.set({ paymentFails: false }),
  },
  crash: {
    what: 'one of two stock processes is killed',
    on: ({ shop }) => shop.stock[0].stop('SIGKILL'),
    off: ({ shop }) => shop.stock[0].start(),
  },
  deploy: {
    what: 'one of two payment processes is stopped in good order',
    on: ({ shop }) => shop.payment[0].stop('SIGTERM'),
    off: ({ shop }) => shop.payment[0].start(),
  },
  rush: {
    what: 'a guest orders 200 times a second',
    on: ({ customers }) => customers.add('guest', 200),
    off: ({ customers }) => customers.remove('guest'),
  },
  store: {
    what: 'the store with registry and settings is killed',
    on: ({ shop }) => shop.store.stop('SIGKILL'),
    off: ({ shop }) => shop.store.start(),
  },
};
