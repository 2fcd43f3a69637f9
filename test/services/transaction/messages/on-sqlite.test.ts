import { onSqlite } from '../databases.js';
import { connectionLossCases } from './connection-loss-cases.js';
import { halfMessageCases } from './half-message-cases.js';
import { inboxCases } from './inbox-cases.js';
import { notificationCases } from './notification-cases.js';
import { outboxCases } from './outbox-cases.js';
import { targetCases } from './target-cases.js';
import { traceCases } from './trace-cases.js';

onSqlite('a connection that drops at any statement', connectionLossCases);
onSqlite('half messages', halfMessageCases);
onSqlite('an inbox', inboxCases);
onSqlite('notifications', notificationCases);
onSqlite('an outbox', outboxCases);
onSqlite('message tracing', traceCases);
onSqlite('relays in several processes', targetCases);
