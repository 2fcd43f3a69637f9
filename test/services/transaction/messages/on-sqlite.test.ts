import { onSqlite } from '../databases.ts';
import { connectionLossCases } from './connection-loss-cases.ts';
import { halfMessageCases } from './half-message-cases.ts';
import { inboxCases } from './inbox-cases.ts';
import { notificationCases } from './notification-cases.ts';
import { outboxCases } from './outbox-cases.ts';
import { targetCases } from './target-cases.ts';
import { traceCases } from './trace-cases.ts';

onSqlite('a connection that drops at any statement', connectionLossCases);
onSqlite('half messages', halfMessageCases);
onSqlite('an inbox', inboxCases);
onSqlite('notifications', notificationCases);
onSqlite('an outbox', outboxCases);
onSqlite('message tracing', traceCases);
onSqlite('relays in several processes', targetCases);
