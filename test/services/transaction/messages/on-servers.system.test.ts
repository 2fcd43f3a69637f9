import { onEachServer } from '../databases.js';
import { connectionLossCases } from './connection-loss-cases.js';
import { halfMessageCases } from './half-message-cases.js';
import { inboxCases } from './inbox-cases.js';
import { notificationCases } from './notification-cases.js';
import { outboxCases } from './outbox-cases.js';
import { targetCases } from './target-cases.js';
import { traceCases } from './trace-cases.js';

onEachServer('a connection that drops at any statement', connectionLossCases);
onEachServer('half messages', halfMessageCases);
onEachServer('an inbox', inboxCases);
onEachServer('notifications', notificationCases);
onEachServer('an outbox', outboxCases);
onEachServer('message tracing', traceCases);
onEachServer('relays in several processes', targetCases);
