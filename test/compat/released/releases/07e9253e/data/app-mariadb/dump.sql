SET foreign_key_checks = 0;
CREATE TABLE `quorate_formats` (
  `name` varchar(128) NOT NULL,
  `format` int(11) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_formats` VALUES ('quorate_jobs_children', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_jobs_ids', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_jobs_jobs', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_jobs_notes', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_jobs_queues', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_jobs_rates', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_jobs_schedules', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_jobs_sizes', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_rate_limits', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_store_entries', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_store_head', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_store_sessions', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_stream_entries', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_stream_head', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_stream_partitions', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_stream_pending', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_stream_positions', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_stream_records', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_stream_sessions', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_stream_streams', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_stream_versions', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_transactions', 1);
INSERT INTO `quorate_formats` VALUES ('quorate_transactions_steps', 1);
CREATE TABLE `quorate_jobs_children` (
  `family` varbinary(512) NOT NULL,
  `place` int(11) NOT NULL,
  `state` varchar(7) DEFAULT NULL,
  `outcome` longblob DEFAULT NULL,
  PRIMARY KEY (`family`,`place`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_jobs_ids` (
  `path` varbinary(512) NOT NULL,
  PRIMARY KEY (`path`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_jobs_ids` VALUES (X'73686f702f39396530343433656561393233646238313266612d31');
INSERT INTO `quorate_jobs_ids` VALUES (X'73686f702f6e657874');
INSERT INTO `quorate_jobs_ids` VALUES (X'73686f702f72756e6e696e67');
INSERT INTO `quorate_jobs_ids` VALUES (X'73686f702f77616974696e67');
CREATE TABLE `quorate_jobs_jobs` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `added_at` bigint(20) NOT NULL,
  `moment` bigint(20) NOT NULL,
  `run_at` bigint(20) DEFAULT NULL,
  `finished_at` bigint(20) DEFAULT NULL,
  `attempts` int(11) NOT NULL DEFAULT 0,
  `token` int(11) NOT NULL DEFAULT 0,
  `children` int(11) NOT NULL,
  `tier` int(11) NOT NULL,
  `stage` smallint(6) NOT NULL,
  `standing` smallint(6) NOT NULL DEFAULT 0,
  `priority` smallint(6) NOT NULL,
  `queue` varbinary(512) NOT NULL,
  `path` varbinary(512) NOT NULL,
  `job_key` varbinary(512) DEFAULT NULL,
  `line` varbinary(512) DEFAULT NULL,
  `claim` varbinary(512) DEFAULT NULL,
  `family` varbinary(512) DEFAULT NULL,
  `parent` longblob DEFAULT NULL,
  `input` longblob NOT NULL,
  `meta` longblob NOT NULL,
  `progress` longblob DEFAULT NULL,
  `checkpoint` longblob DEFAULT NULL,
  `outcome` longblob DEFAULT NULL,
  PRIMARY KEY (`seq`),
  KEY `by_path` (`path`),
  KEY `by_order` (`queue`,`stage`,`tier`,`moment`,`seq`),
  KEY `by_line` (`line`,`standing`,`seq`)
) ENGINE=InnoDB AUTO_INCREMENT=5 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_jobs_jobs` VALUES (1, 1799056932002, 1799056937515, 1799056932002, NULL, 1, 2000000000, 0, 0, 5, 2, 0, X'73686f70', X'73686f702f72756e6e696e67', X'616e6e', X'73686f702f616e6e', X'39396530343433656561393233646238313266612d30', NULL, NULL, X'2272756e6e696e6722', X'7b226861734f776e4964223a747275657d', NULL, NULL, X'7b2263616e63656c6c6564223a2264656164227d');
INSERT INTO `quorate_jobs_jobs` VALUES (2, 1799056932218, 1799056932390001, 1799056932218, 1799056932390, 0, 0, 0, 0, 7, 0, 0, X'73686f70', X'73686f702f77616974696e67', X'616e6e', NULL, NULL, NULL, NULL, X'2277616974696e6722', X'7b226861734f776e4964223a747275657d', NULL, NULL, X'7b226572726f72223a7b226e616d65223a2251756f726174654572726f72222c226d657373616765223a22746865206a6f62207761732063616e63656c6c6564222c22636f6465223a2263616e63656c6c6564227d7d');
INSERT INTO `quorate_jobs_jobs` VALUES (3, 1799056932303, 1799056932303, 1799056932303, NULL, 0, 0, 0, 0, 0, 0, 0, X'73686f70', X'73686f702f6e657874', X'616e6e', X'73686f702f616e6e', NULL, NULL, NULL, X'226e65787422', X'7b226861734f776e4964223a747275657d', NULL, NULL, NULL);
INSERT INTO `quorate_jobs_jobs` VALUES (4, 1799056932543, 1799056932543, 2799056932605, NULL, 0, 0, 0, 0, 0, 0, 0, X'73686f70', X'73686f702f39396530343433656561393233646238313266612d31', X'626f62', X'73686f702f626f62', NULL, NULL, NULL, X'227365636f6e6422', X'7b226465626f756e63654d73223a313030303030303030303030307d', NULL, NULL, NULL);
CREATE TABLE `quorate_jobs_notes` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `queue` varbinary(512) NOT NULL,
  `line` varbinary(512) DEFAULT NULL,
  `path` varbinary(512) DEFAULT NULL,
  `moment` bigint(20) NOT NULL,
  PRIMARY KEY (`seq`),
  KEY `by_order` (`queue`,`moment`,`seq`)
) ENGINE=InnoDB AUTO_INCREMENT=1799056932063007 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_jobs_notes` VALUES (1799056932063001, X'73686f70', X'73686f702f616e6e', NULL, 1799056932159);
INSERT INTO `quorate_jobs_notes` VALUES (1799056932063002, X'73686f70', X'73686f702f616e6e', NULL, 0);
INSERT INTO `quorate_jobs_notes` VALUES (1799056932063003, X'73686f70', X'73686f702f616e6e', NULL, 0);
INSERT INTO `quorate_jobs_notes` VALUES (1799056932063004, X'73686f70', X'73686f702f616e6e', NULL, 1799056932390);
INSERT INTO `quorate_jobs_notes` VALUES (1799056932063005, X'73686f70', X'73686f702f626f62', NULL, 0);
INSERT INTO `quorate_jobs_notes` VALUES (1799056932063006, X'73686f70', X'73686f702f626f62', NULL, 0);
CREATE TABLE `quorate_jobs_queues` (
  `queue` varbinary(512) NOT NULL,
  `paused` smallint(6) NOT NULL DEFAULT 0,
  PRIMARY KEY (`queue`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_jobs_queues` VALUES (X'73686f70', 0);
INSERT INTO `quorate_jobs_queues` VALUES (X'73686f702d7469636b73', 0);
CREATE TABLE `quorate_jobs_rates` (
  `line` varbinary(512) NOT NULL,
  `queue` varbinary(512) NOT NULL,
  `full_at` double NOT NULL,
  PRIMARY KEY (`line`),
  KEY `by_order` (`queue`,`full_at`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_jobs_rates` VALUES (X'2f73686f702d7469636b732f7469636b', X'2f73686f702d7469636b73', 1799056933000);
INSERT INTO `quorate_jobs_rates` VALUES (X'636c61696d3a73686f702f39396530343433656561393233646238313266612d30', X'73686f70', 0);
CREATE TABLE `quorate_jobs_schedules` (
  `queue` varbinary(512) NOT NULL,
  `name` varbinary(512) NOT NULL,
  `body` longblob NOT NULL,
  PRIMARY KEY (`queue`,`name`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_jobs_schedules` VALUES (X'73686f702d7469636b73', X'7469636b', X'7b22666f726d6174223a312c22646566696e6974696f6e223a7b2265766572794d73223a313030302c226d6973736564223a226c6174657374222c226f7665726c6170223a2277616974222c226d61784261636b6c6f67223a3130302c2276657273696f6e223a302c22696e707574223a227469636b222c2272756e4279223a22776f726b657273227d2c2273696e6365223a313739393035363933323633322c226e657874223a313739393035363933333030302c226c617374223a6e756c6c2c226d6973736564223a302c22736b6970706564223a302c226f70656e223a5b5d2c227265706c61636564223a5b5d7d');
CREATE TABLE `quorate_jobs_sizes` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `queue` varbinary(512) NOT NULL,
  `amount` bigint(20) NOT NULL,
  PRIMARY KEY (`seq`),
  KEY `by_order` (`queue`)
) ENGINE=InnoDB AUTO_INCREMENT=6 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_jobs_sizes` VALUES (1, X'73686f70', 1);
INSERT INTO `quorate_jobs_sizes` VALUES (2, X'73686f70', 1);
INSERT INTO `quorate_jobs_sizes` VALUES (3, X'73686f70', 1);
INSERT INTO `quorate_jobs_sizes` VALUES (4, X'73686f70', -1);
INSERT INTO `quorate_jobs_sizes` VALUES (5, X'73686f70', 1);
CREATE TABLE `quorate_rate_limits` (
  `id` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `full_at` bigint(20) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_rate_limits` VALUES ('#9PRJbIqjsv1I1xRrac0xdJdndwupzvwCFnbmT8M/d2A=', 3799056931415191);
INSERT INTO `quorate_rate_limits` VALUES ('#hMgMibcWK8tmxRj4+C2D+eI7wQbEwge1jAzwE2PVz0w=', 4799056931299682);
INSERT INTO `quorate_rate_limits` VALUES ('#rTvhOPZwVzTeLUlhXoiFRDfdRqhi/vIG9ciLy2byjYw=', 2799056931352793);
INSERT INTO `quorate_rate_limits` VALUES ('shop-all:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 3799056931299682);
INSERT INTO `quorate_rate_limits` VALUES ('shop-all:3/3000000000000/3:ann', 2799056931299682);
INSERT INTO `quorate_rate_limits` VALUES ('shop-logins:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 4799056931352793);
INSERT INTO `quorate_rate_limits` VALUES ('shop-logins:3/3000000000000/3:ann', 3799056931352793);
INSERT INTO `quorate_rate_limits` VALUES ('shop-mails:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 2799056931415191);
INSERT INTO `quorate_rate_limits` VALUES ('shop-mails:3/3000000000000/3:ann', 4799056931415191);
CREATE TABLE `quorate_store_entries` (
  `path` varbinary(1024) NOT NULL,
  `revision` bigint(20) NOT NULL,
  `owner` varbinary(1024) DEFAULT NULL,
  `base64` longblob NOT NULL,
  PRIMARY KEY (`path`),
  KEY `by_owner` (`owner`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_store_entries` VALUES (X'73686f70', 1799056931041119, NULL, X'64334a706448526c62673d3d');
CREATE TABLE `quorate_store_head` (
  `id` int(11) NOT NULL,
  `revision` bigint(20) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_store_head` VALUES (1, 1799056931236279);
CREATE TABLE `quorate_store_sessions` (
  `id` varbinary(1024) NOT NULL,
  `ends_at` bigint(20) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_store_sessions` VALUES (X'31373939303536393331313037313735', 1799056946117);
CREATE TABLE `quorate_stream_entries` (
  `path` varbinary(1024) NOT NULL,
  `revision` bigint(20) NOT NULL,
  `owner` varbinary(1024) DEFAULT NULL,
  `base64` longblob NOT NULL,
  PRIMARY KEY (`path`),
  KEY `by_owner` (`owner`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_stream_head` (
  `id` int(11) NOT NULL,
  `revision` bigint(20) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_stream_partitions` (
  `part` varbinary(512) NOT NULL,
  `start_at` bigint(20) NOT NULL DEFAULT 0,
  `end_at` bigint(20) NOT NULL DEFAULT 0,
  `bytes` bigint(20) NOT NULL DEFAULT 0,
  `last_at` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`part`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_stream_partitions` VALUES (X'65646163353964666434613139366566386363382d342f30', 0, 4, 260, 1799056931555);
CREATE TABLE `quorate_stream_pending` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `appended_at` bigint(20) NOT NULL,
  `version` bigint(20) DEFAULT NULL,
  `bytes` int(11) NOT NULL,
  `part` varbinary(512) NOT NULL,
  `id` varbinary(512) NOT NULL,
  `record_key` varbinary(512) DEFAULT NULL,
  `line` varbinary(512) DEFAULT NULL,
  `headers` longblob NOT NULL,
  `data` longblob NOT NULL,
  PRIMARY KEY (`seq`),
  KEY `by_order` (`part`,`seq`),
  KEY `by_id` (`id`),
  KEY `by_line` (`line`,`version`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_stream_positions` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `owner` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `place` bigint(20) NOT NULL,
  `seek` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `death` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci DEFAULT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_stream_records` (
  `place` bigint(20) NOT NULL,
  `appended_at` bigint(20) NOT NULL,
  `version` bigint(20) DEFAULT NULL,
  `bytes` int(11) NOT NULL,
  `part` varbinary(512) NOT NULL,
  `id` varbinary(512) NOT NULL,
  `record_key` varbinary(512) DEFAULT NULL,
  `line` varbinary(512) DEFAULT NULL,
  `headers` longblob NOT NULL,
  `data` longblob NOT NULL,
  PRIMARY KEY (`part`,`place`),
  UNIQUE KEY `by_id` (`id`,`part`),
  KEY `by_line` (`line`,`version`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_stream_records` VALUES (0, 1799056931555, NULL, 68, X'65646163353964666434613139366566386363382d342f30', X'65646163353964666434613139366566386363382d30', X'616e6e', NULL, X'7b7d', X'6261736536343a41503848');
INSERT INTO `quorate_stream_records` VALUES (1, 1799056931555, NULL, 67, X'65646163353964666434613139366566386363382d342f30', X'65646163353964666434613139366566386363382d31', X'616e6e', NULL, X'7b7d', X'7b202261223a2031207d');
INSERT INTO `quorate_stream_records` VALUES (2, 1799056931555, NULL, 64, X'65646163353964666434613139366566386363382d342f30', X'65646163353964666434613139366566386363382d32', X'616e6e', NULL, X'7b7d', X'6261736536343a');
INSERT INTO `quorate_stream_records` VALUES (3, 1799056931555, NULL, 61, X'65646163353964666434613139366566386363382d342f30', X'65646163353964666434613139366566386363382d33', X'616e6e', NULL, X'7b7d', X'6e756c6c');
CREATE TABLE `quorate_stream_sessions` (
  `id` varbinary(1024) NOT NULL,
  `ends_at` bigint(20) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_stream_streams` (
  `name` varbinary(512) NOT NULL,
  `id` varbinary(512) NOT NULL,
  `parts` int(11) NOT NULL,
  `hash` varbinary(512) NOT NULL,
  `versioned` smallint(6) NOT NULL,
  `max_bytes` bigint(20) DEFAULT NULL,
  `max_age_ms` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_stream_streams` VALUES (X'73686f70', X'65646163353964666434613139366566386363382d34', 1, X'6d75726d757233', 0, 1000000000, NULL);
CREATE TABLE `quorate_stream_versions` (
  `path` varbinary(512) NOT NULL,
  `version` bigint(20) NOT NULL,
  PRIMARY KEY (`path`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_transactions` (
  `id` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `state` varchar(10) NOT NULL,
  `token` bigint(20) NOT NULL,
  `owner` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `input` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `output` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci DEFAULT NULL,
  `attempts` int(11) NOT NULL,
  `problem` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci DEFAULT NULL,
  `began` bigint(20) NOT NULL,
  `due` bigint(20) NOT NULL,
  PRIMARY KEY (`id`),
  KEY `quorate_transactions_due` (`due`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_transactions` VALUES ('shop-nap', 'nap', 'open', 1, NULL, '{}', NULL, 0, NULL, 1799056931812, 2299056931865);
INSERT INTO `quorate_transactions` VALUES ('shop-order', 'order', 'open', 1, NULL, '{}', NULL, 0, NULL, 1799056931635, 4952656931867);
CREATE TABLE `quorate_transactions_steps` (
  `transaction_id` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `step` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `value` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  PRIMARY KEY (`transaction_id`,`step`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_transactions_steps` VALUES ('shop-nap', '~begin nap (sleep)', '{\"claim\":1,\"duties\":[],\"wait\":{\"type\":\"sleep\",\"name\":\"nap\",\"untilAgeMs\":500000000006},\"sagaTimeoutMs\":null}');
INSERT INTO `quorate_transactions_steps` VALUES ('shop-nap', '~pause 1', '{\"attempts\":0,\"steps\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('shop-order', 'paid (event)', '{\"value\":\"shop\",\"order\":2,\"claim\":1,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('shop-order', 'pause (sleep)', '{\"order\":1,\"claim\":1,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('shop-order', '~begin paid (event)', '{\"claim\":1,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"paid\",\"untilAgeMs\":null}}');
INSERT INTO `quorate_transactions_steps` VALUES ('shop-order', '~begin pause (sleep)', '{\"claim\":1,\"duties\":[],\"wait\":{\"type\":\"sleep\",\"name\":\"pause\",\"untilAgeMs\":24},\"sagaTimeoutMs\":null}');
INSERT INTO `quorate_transactions_steps` VALUES ('shop-order', '~begin shipped (event)', '{\"claim\":1,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"shipped\",\"untilAgeMs\":null}}');
INSERT INTO `quorate_transactions_steps` VALUES ('shop-order', '~event paid', '{\"ageMs\":19,\"result\":\"{\\\"value\\\":\\\"shop\\\"}\"}');
INSERT INTO `quorate_transactions_steps` VALUES ('shop-order', '~event rated', '{\"ageMs\":119,\"sequence\":1,\"result\":\"{\\\"value\\\":5}\"}');
INSERT INTO `quorate_transactions_steps` VALUES ('shop-order', '~pause 1', '{\"attempts\":0,\"steps\":[]}');
