import { DatabaseSync } from 'node:sqlite';
import { Inbox, sqliteDatabase } from '../../../src/entries/transaction.ts';
import { consumeRabbitMq, toRabbitMq } from '../../../src/entries/transaction/rabbitmq.ts';
import { MockAmqp } from '../../services/transaction/rabbitmq/mock-amqp.ts';
import type { Tables } from '../table.ts';

const connect = async () => new MockAmqp();
const refuse = () => Promise.reject(new Error('it is down'));
const options = (more: object) => ({
  queue: 'orders',
  inbox: new Inbox(sqliteDatabase(new DatabaseSync(':memory:'))),
  ...more,
});

export default {
  'quorate/transaction/rabbitmq': {
    plain: ``,
    rows: {
      toRabbitMq: { make: (more) => toRabbitMq(connect, { queue: 'orders', ...more }) },
      consumeRabbitMq: {
        make: (more) => consumeRabbitMq(connect, options(more), () => {}),
        fails: (more, { keep }) => keep(consumeRabbitMq(refuse, options(more), () => {})),
      },
    },
  },
} satisfies Tables;
