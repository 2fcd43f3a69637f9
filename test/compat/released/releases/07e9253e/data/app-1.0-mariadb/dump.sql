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
INSERT INTO `quorate_jobs_ids` VALUES (X'696e6465782f35613031613937343533616136613566666165352d30');
INSERT INTO `quorate_jobs_ids` VALUES (X'696e6465782f35613031613937343533616136613566666165352d31');
INSERT INTO `quorate_jobs_ids` VALUES (X'696e6465782f35613031613937343533616136613566666165352d32');
INSERT INTO `quorate_jobs_ids` VALUES (X'696e6465782f35613031613937343533616136613566666165352d33');
INSERT INTO `quorate_jobs_ids` VALUES (X'696e6465782f35613031613937343533616136613566666165352d34');
INSERT INTO `quorate_jobs_ids` VALUES (X'696e6465782f35613031613937343533616136613566666165352d35');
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
) ENGINE=InnoDB AUTO_INCREMENT=7 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_jobs_jobs` VALUES (1, 1799057009602, 1799057009602, 1799057009602, NULL, 0, 0, 0, 0, 0, 0, 0, X'696e646578', X'696e6465782f35613031613937343533616136613566666165352d30', X'706f7374', X'696e6465782f706f7374', NULL, NULL, NULL, X'227265706c61636564203122', X'7b22696657616974696e67223a227265706c616365222c226d617844656c61794d73223a317d', NULL, NULL, NULL);
INSERT INTO `quorate_jobs_jobs` VALUES (2, 1799057009900, 1799057009900, 1799057009900, NULL, 0, 0, 0, 0, 0, 0, 0, X'696e646578', X'696e6465782f35613031613937343533616136613566666165352d31', X'70616765', X'696e6465782f70616765', NULL, NULL, NULL, X'226b657074203122', X'7b22696657616974696e67223a226b656570227d', NULL, NULL, NULL);
INSERT INTO `quorate_jobs_jobs` VALUES (3, 1799057010113, 1799057010113, 1799057010113, NULL, 0, 0, 0, 0, 0, 0, 0, X'696e646578', X'696e6465782f35613031613937343533616136613566666165352d32', X'706f7374', X'696e6465782f706f7374', NULL, NULL, NULL, X'227265706c61636564203222', X'7b22696657616974696e67223a227265706c616365222c226d617844656c61794d73223a317d', NULL, NULL, NULL);
INSERT INTO `quorate_jobs_jobs` VALUES (4, 1799057010288, 1799057010288, 1799057010288, NULL, 0, 0, 0, 0, 0, 0, 0, X'696e646578', X'696e6465782f35613031613937343533616136613566666165352d33', X'70616765', X'696e6465782f70616765', NULL, NULL, NULL, X'226b657074203222', X'7b22696657616974696e67223a226b656570227d', NULL, NULL, NULL);
INSERT INTO `quorate_jobs_jobs` VALUES (5, 1799057010679, 1799057010679, 1799057010680, NULL, 0, 0, 0, 0, 0, 0, 0, X'696e646578', X'696e6465782f35613031613937343533616136613566666165352d34', X'706f7374', X'696e6465782f706f7374', NULL, NULL, NULL, X'227265706c61636564203322', X'7b22696657616974696e67223a227265706c616365222c226d617844656c61794d73223a317d', NULL, NULL, NULL);
INSERT INTO `quorate_jobs_jobs` VALUES (6, 1799057011010, 1799057011010, 1799057011010, NULL, 0, 0, 0, 0, 0, 0, 0, X'696e646578', X'696e6465782f35613031613937343533616136613566666165352d35', X'70616765', X'696e6465782f70616765', NULL, NULL, NULL, X'226b657074203322', X'7b22696657616974696e67223a226b656570227d', NULL, NULL, NULL);
CREATE TABLE `quorate_jobs_notes` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `queue` varbinary(512) NOT NULL,
  `line` varbinary(512) DEFAULT NULL,
  `path` varbinary(512) DEFAULT NULL,
  `moment` bigint(20) NOT NULL,
  PRIMARY KEY (`seq`),
  KEY `by_order` (`queue`,`moment`,`seq`)
) ENGINE=InnoDB AUTO_INCREMENT=13 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_jobs_notes` VALUES (1, X'696e646578', X'696e6465782f706f7374', NULL, 0);
INSERT INTO `quorate_jobs_notes` VALUES (2, X'696e646578', X'696e6465782f706f7374', X'696e6465782f35613031613937343533616136613566666165352d30', -65536);
INSERT INTO `quorate_jobs_notes` VALUES (3, X'696e646578', X'696e6465782f70616765', NULL, 0);
INSERT INTO `quorate_jobs_notes` VALUES (4, X'696e646578', X'696e6465782f70616765', X'696e6465782f35613031613937343533616136613566666165352d31', -65536);
INSERT INTO `quorate_jobs_notes` VALUES (5, X'696e646578', X'696e6465782f706f7374', NULL, 0);
INSERT INTO `quorate_jobs_notes` VALUES (6, X'696e646578', X'696e6465782f706f7374', X'696e6465782f35613031613937343533616136613566666165352d32', -65536);
INSERT INTO `quorate_jobs_notes` VALUES (7, X'696e646578', X'696e6465782f70616765', NULL, 0);
INSERT INTO `quorate_jobs_notes` VALUES (8, X'696e646578', X'696e6465782f70616765', X'696e6465782f35613031613937343533616136613566666165352d33', -65536);
INSERT INTO `quorate_jobs_notes` VALUES (9, X'696e646578', X'696e6465782f706f7374', NULL, 0);
INSERT INTO `quorate_jobs_notes` VALUES (10, X'696e646578', X'696e6465782f706f7374', X'696e6465782f35613031613937343533616136613566666165352d34', -65536);
INSERT INTO `quorate_jobs_notes` VALUES (11, X'696e646578', X'696e6465782f70616765', NULL, 0);
INSERT INTO `quorate_jobs_notes` VALUES (12, X'696e646578', X'696e6465782f70616765', X'696e6465782f35613031613937343533616136613566666165352d35', -65536);
CREATE TABLE `quorate_jobs_queues` (
  `queue` varbinary(512) NOT NULL,
  `paused` smallint(6) NOT NULL DEFAULT 0,
  PRIMARY KEY (`queue`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_jobs_rates` (
  `line` varbinary(512) NOT NULL,
  `queue` varbinary(512) NOT NULL,
  `full_at` double NOT NULL,
  PRIMARY KEY (`line`),
  KEY `by_order` (`queue`,`full_at`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_jobs_schedules` (
  `queue` varbinary(512) NOT NULL,
  `name` varbinary(512) NOT NULL,
  `body` longblob NOT NULL,
  PRIMARY KEY (`queue`,`name`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_jobs_sizes` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `queue` varbinary(512) NOT NULL,
  `amount` bigint(20) NOT NULL,
  PRIMARY KEY (`seq`),
  KEY `by_order` (`queue`)
) ENGINE=InnoDB AUTO_INCREMENT=7 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_jobs_sizes` VALUES (1, X'696e646578', 1);
INSERT INTO `quorate_jobs_sizes` VALUES (2, X'696e646578', 1);
INSERT INTO `quorate_jobs_sizes` VALUES (3, X'696e646578', 1);
INSERT INTO `quorate_jobs_sizes` VALUES (4, X'696e646578', 1);
INSERT INTO `quorate_jobs_sizes` VALUES (5, X'696e646578', 1);
INSERT INTO `quorate_jobs_sizes` VALUES (6, X'696e646578', 1);
CREATE TABLE `quorate_rate_limits` (
  `id` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `full_at` bigint(20) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_store_entries` (
  `path` varbinary(1024) NOT NULL,
  `revision` bigint(20) NOT NULL,
  `owner` varbinary(1024) DEFAULT NULL,
  `base64` longblob NOT NULL,
  PRIMARY KEY (`path`),
  KEY `by_owner` (`owner`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_store_entries` VALUES (X'6964656d706f74656e63792f6578706972792f303030323739393035373030393838392d3038353135306134353465643563353061333737663931353236336464633665', 1799057010001318, NULL, X'');
INSERT INTO `quorate_store_entries` VALUES (X'6964656d706f74656e63792f6b6579732f3038353135306134353465643563353061333737663931353236336464633665', 1799057010899238, NULL, X'68365a6d62334a7459585142704735686257572b57794a7a61473977496977696347463549697769595735754969776962334a6b5a5849744e794a6471476c7563485630553356747a6b6c6d4c54326c593278686157335a4944426b5954526b4e7a5131593259794e3249305954466c4d5755324e4745794f4459774e7a49334e3246697157563463476c795a584e42644d384141414b4c744d78383461706862476c325a56567564476c737a77414141614c674a36643571484a6c63334276626e4e6c6861526a6232526c7133567559585a6861577868596d786c7032316c63334e685a32585a576d397562486b675953427a5a584a325a58496764326c306143427759584a7a5a5539316448423164446f674a334e6c636e5a6c636963675932467549484a6c634778686553423061476c7a49484a6c63334276626e4e6c4f7942795a585279655342336158526f4948526f5a53427a5957316c4947746c656164766458526a6232316c70335675613235766432366e5a47563059576c73633547706457356b5a575a70626d566b706e4268636e4e6c5a494b6d62335630634856306b365a76596d706c5933535370575631636d397a7930414541414141414141416b714e775a4762454167442f70324a315a6d5a6c636e4f526b715a76645852776458536a6347526d');
INSERT INTO `quorate_store_entries` VALUES (X'73657474696e67732f73686f702f63757272656e74', 1799057011372326, NULL, X'65794a325a584a7a61573975496a6f784c434a32595778315a53493665794a77636d6c6a5a5349364d7977696332467364434936496a45794f544d324e474a6d4c5456694f546b744e4467785a4330354d7a46694c5749774d4749314d6d55344e6d55325a534a394c434a6a614746755a32566b515851694f6a45334f546b774e5463774d5445794d544173496d3576644755694f69496966513d3d');
CREATE TABLE `quorate_store_head` (
  `id` int(11) NOT NULL,
  `revision` bigint(20) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_store_head` VALUES (1, 1799057011372326);
CREATE TABLE `quorate_store_sessions` (
  `id` varbinary(1024) NOT NULL,
  `ends_at` bigint(20) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `quorate_stream_entries` (
  `path` varbinary(1024) NOT NULL,
  `revision` bigint(20) NOT NULL,
  `owner` varbinary(1024) DEFAULT NULL,
  `base64` longblob NOT NULL,
  PRIMARY KEY (`path`),
  KEY `by_owner` (`owner`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_stream_entries` VALUES (X'7368617264732f73747265616d2e35623039383133666233373861303361346666652d302e62696c6c696e672f6c61796f7574', 1799057011895713, NULL, X'65794a6a62335675644349364d5377696147467a61434936496d3131636d3131636a4d6966513d3d');
INSERT INTO `quorate_stream_entries` VALUES (X'7368617264732f73747265616d2e35623039383133666233373861303361346666652d312e73656e6465722f6c61796f7574', 1799057011895714, NULL, X'65794a6a62335675644349364d5377696147467a61434936496d3131636d3131636a4d6966513d3d');
INSERT INTO `quorate_stream_entries` VALUES (X'7368617264732f73747265616d2e35623039383133666233373861303361346666652d352e73656e6465722f6c61796f7574', 1799057016311918, NULL, X'65794a6a62335675644349364d5377696147467a61434936496d3131636d3131636a4d6966513d3d');
INSERT INTO `quorate_stream_entries` VALUES (X'73747265616d2f35623039383133666233373861303361346666652d302f67726f7570732f62696c6c696e67', 1799057016789485, NULL, X'65794a706331426864584e6c5a4349365a6d467363325573496e4e6c5a57747a496a703766537769636d56786457567a64484d694f6e73694d43493665794a306558426c496a6f696332747063434973496e4268636e527064476c76626949364d43776962325a6d63325630496a6f784c434a7a6157356a5a5349364d5463354f5441314e6a6b314d7a41314e58313966513d3d');
INSERT INTO `quorate_stream_entries` VALUES (X'73747265616d2f35623039383133666233373861303361346666652d302f706f736974696f6e732f62696c6c696e672f30', 1799057015082215, NULL, X'65794a306232746c62694936496a45334f546b774e5463774d5449324d7a557a4d7a67694c434a765a6d5a7a5a5851694f6a4573496d6c7a51323977655349365a6d467363325573496d3576644755694f694a3758434a7a6448566a613177694f6e7463496e4a6c593239795a4677694f6e7463496e4268636e527064476c76626c77694f6a417358434a765a6d5a7a5a585263496a6f784c46776961575263496a7063496d4a685a4677694c467769613256355843493658434a68626d356349697863496e4e70626d4e6c584349364d5463354f5441314e6a6b314d7a41314e537863496d4e68626c4e7261584263496a7030636e566c4c467769595852305a57317764484e63496a6f7a4c4677695a584a7962334a63496a7063496d35764948526865434275645731695a584a63496e31394c4677696247467a644677694f6e7463496d396d5a6e4e6c644677694f6a417358434a77636d6c75644677694f6a49794e6a6b344e6a63354e54683966534973496e4e6c5a5773694f6d353162477839');
INSERT INTO `quorate_stream_entries` VALUES (X'73747265616d2f35623039383133666233373861303361346666652d312f67726f7570732f73656e646572', 1799057016072442, NULL, X'65794a706331426864584e6c5a4349365a6d467363325573496e4e6c5a57747a496a703766537769636d56786457567a64484d694f6e7369636d5677624746354c57526c595751694f6e736964486c775a534936496e4a6c634778686553316b5a57466b49697769615751694f6949344f54466a5a574e694e474d774f5467305a474669595456694d793079496977695a4756685a45786c6448526c636c4e30636d566862556c6b496a6f694e5749774f5467784d325a694d7a63345954417a5954526d5a6d55744e534973496e567564476c7354325a6d63325630496a6f7a4c434a76626d783554325a6d63325630496a6f7866583139');
INSERT INTO `quorate_stream_entries` VALUES (X'73747265616d2f35623039383133666233373861303361346666652d312f706f736974696f6e732f73656e6465722f30', 1799057013575041, NULL, X'65794a306232746c62694936496a45334f546b774e5463774d5449324d7a557a4d7a6b694c434a765a6d5a7a5a5851694f6a4d73496d6c7a51323977655349365a6d467363325573496d3576644755694f694a3758434a7359584e30584349366531776962325a6d63325630584349364d697863496e427961573530584349364d6a4d324f4467354f44417a4d6e3139496977696332566c61794936626e56736248303d');
INSERT INTO `quorate_stream_entries` VALUES (X'73747265616d2f35623039383133666233373861303361346666652d352f67726f7570732f73656e646572', 1799057016298113, NULL, X'65794a706331426864584e6c5a4349365a6d467363325573496e4e6c5a57747a496a70376658303d');
INSERT INTO `quorate_stream_entries` VALUES (X'73747265616d2f35623039383133666233373861303361346666652d352f706f736974696f6e732f73656e6465722f30', 1799057016537043, NULL, X'65794a306232746c62694936496a45334f546b774e5463774d54597a4e7a51344e7a59694c434a765a6d5a7a5a5851694f6a4d73496d6c7a51323977655349365a6d467363325573496d3576644755694f694a3758434a7359584e30584349366531776962325a6d63325630584349364d697863496e427961573530584349364d7a63304f5441314d6a5577665830694c434a7a5a575672496a70756457787366513d3d');
CREATE TABLE `quorate_stream_head` (
  `id` int(11) NOT NULL,
  `revision` bigint(20) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_stream_head` VALUES (1, 1799057016945900);
CREATE TABLE `quorate_stream_partitions` (
  `part` varbinary(512) NOT NULL,
  `start_at` bigint(20) NOT NULL DEFAULT 0,
  `end_at` bigint(20) NOT NULL DEFAULT 0,
  `bytes` bigint(20) NOT NULL DEFAULT 0,
  `last_at` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`part`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_stream_partitions` VALUES (X'35623039383133666233373861303361346666652d302f30', 0, 3, 133, 1799057010847);
INSERT INTO `quorate_stream_partitions` VALUES (X'35623039383133666233373861303361346666652d312f30', 0, 3, 143, 1799057010552);
INSERT INTO `quorate_stream_partitions` VALUES (X'35623039383133666233373861303361346666652d322f30', 2, 4, 86, 1799057022067);
INSERT INTO `quorate_stream_partitions` VALUES (X'35623039383133666233373861303361346666652d342f30', 0, 3, 135, 1799057012771);
INSERT INTO `quorate_stream_partitions` VALUES (X'35623039383133666233373861303361346666652d352f30', 3, 5, 442, 1799057016518);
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
INSERT INTO `quorate_stream_records` VALUES (0, 1799057010847, NULL, 45, X'35623039383133666233373861303361346666652d302f30', X'676f6f64', X'616e6e', X'35623039383133666233373861303361346666652d302f302f673139636739746d2e316a326f79612e706936776335', X'7b7d', X'22676f6f6422');
INSERT INTO `quorate_stream_records` VALUES (1, 1799057010847, NULL, 43, X'35623039383133666233373861303361346666652d302f30', X'626164', X'616e6e', X'35623039383133666233373861303361346666652d302f302f67316b38737535312e316932716868712e31616179333465', X'7b7d', X'2262616422');
INSERT INTO `quorate_stream_records` VALUES (2, 1799057010847, NULL, 45, X'35623039383133666233373861303361346666652d302f30', X'6e657874', X'616e6e', X'35623039383133666233373861303361346666652d302f302f67313430687462342e3172683836616f2e7369777a7675', X'7b7d', X'226e65787422');
INSERT INTO `quorate_stream_records` VALUES (0, 1799057010552, NULL, 47, X'35623039383133666233373861303361346666652d312f30', X'6669727374', X'616e6e', X'35623039383133666233373861303361346666652d312f302f67313762666b6e6d2e317135703634312e357833337831', X'7b7d', X'22666972737422');
INSERT INTO `quorate_stream_records` VALUES (1, 1799057010552, NULL, 49, X'35623039383133666233373861303361346666652d312f30', X'7365636f6e64', X'616e6e', X'35623039383133666233373861303361346666652d312f302f676b75793773632e6c30657063642e70317a666f71', X'7b7d', X'227365636f6e6422');
INSERT INTO `quorate_stream_records` VALUES (2, 1799057010552, NULL, 47, X'35623039383133666233373861303361346666652d312f30', X'7468697264', X'616e6e', X'35623039383133666233373861303361346666652d312f302f67786e727365772e31347961726d792e316a6d3972647a', X'7b7d', X'22746869726422');
INSERT INTO `quorate_stream_records` VALUES (0, 1799057010572, NULL, 43, X'35623039383133666233373861303361346666652d322f30', X'73616c652d31', X'616e6e', X'35623039383133666233373861303361346666652d322f302f673930733571722e313836326f7a342e74346d743777', X'7b7d', X'3130');
INSERT INTO `quorate_stream_records` VALUES (1, 1799057010572, NULL, 57, X'35623039383133666233373861303361346666652d322f30', X'73616c652d32', NULL, X'35623039383133666233373861303361346666652d322f302f676a75307776732e3835366b7a302e6d6c6c787834', X'7b7d', X'7b2274657874223a226772c3b6c39f6572227d');
INSERT INTO `quorate_stream_records` VALUES (2, 1799057011507, NULL, 43, X'35623039383133666233373861303361346666652d322f30', X'73616c652d33', X'626f62', X'35623039383133666233373861303361346666652d322f302f67697761706e682e7a696f6868662e316c7068696630', X'7b7d', X'3330');
INSERT INTO `quorate_stream_records` VALUES (3, 1799057022067, NULL, 43, X'35623039383133666233373861303361346666652d322f30', X'73616c652d34', X'616e6e', X'35623039383133666233373861303361346666652d322f302f67317567736831762e7078316d74322e3138613576696a', X'7b7d', X'3430');
INSERT INTO `quorate_stream_records` VALUES (0, 1799057012425, 1, 45, X'35623039383133666233373861303361346666652d342f30', X'6465706f7369742d31', X'616e6e', X'35623039383133666233373861303361346666652d342f302f6b616e6e', X'7b7d', X'31');
INSERT INTO `quorate_stream_records` VALUES (1, 1799057012605, 2, 45, X'35623039383133666233373861303361346666652d342f30', X'6465706f7369742d32', X'616e6e', X'35623039383133666233373861303361346666652d342f302f6b616e6e', X'7b7d', X'32');
INSERT INTO `quorate_stream_records` VALUES (2, 1799057012771, 3, 45, X'35623039383133666233373861303361346666652d342f30', X'6465706f7369742d33', X'616e6e', X'35623039383133666233373861303361346666652d342f302f6b616e6e', X'7b7d', X'33');
INSERT INTO `quorate_stream_records` VALUES (0, 1799057013123, NULL, 0, X'35623039383133666233373861303361346666652d352f30', X'35623039383133666233373861303361346666652d313a302e303a', NULL, NULL, X'', X'');
INSERT INTO `quorate_stream_records` VALUES (1, 1799057013202, NULL, 0, X'35623039383133666233373861303361346666652d352f30', X'35623039383133666233373861303361346666652d313a302e313a', NULL, NULL, X'', X'');
INSERT INTO `quorate_stream_records` VALUES (2, 1799057013325, NULL, 0, X'35623039383133666233373861303361346666652d352f30', X'35623039383133666233373861303361346666652d313a302e323a', NULL, NULL, X'', X'');
INSERT INTO `quorate_stream_records` VALUES (3, 1799057016499, NULL, 221, X'35623039383133666233373861303361346666652d352f30', X'35623039383133666233373861303361346666652d353a302e303a', X'616e6e', NULL, X'7b2271756f726174652d64656164223a227b5c22617474656d7074735c223a312c5c226572726f725c223a5c226e6f20616464726573735c222c5c226465616441745c223a313739393035373031333132332c5c2269645c223a5c2266697273745c222c5c22706172746974696f6e5c223a302c5c226f66667365745c223a302c5c2274696d655c223a313739393035373031303535322c5c2276657273696f6e5c223a6e756c6c7d227d', X'22666972737422');
INSERT INTO `quorate_stream_records` VALUES (4, 1799057016518, NULL, 221, X'35623039383133666233373861303361346666652d352f30', X'35623039383133666233373861303361346666652d353a302e323a', X'616e6e', NULL, X'7b2271756f726174652d64656164223a227b5c22617474656d7074735c223a312c5c226572726f725c223a5c226e6f20616464726573735c222c5c226465616441745c223a313739393035373031333332352c5c2269645c223a5c2274686972645c222c5c22706172746974696f6e5c223a302c5c226f66667365745c223a322c5c2274696d655c223a313739393035373031303535322c5c2276657273696f6e5c223a6e756c6c7d227d', X'22746869726422');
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
INSERT INTO `quorate_stream_streams` VALUES (X'6163636f756e7473', X'35623039383133666233373861303361346666652d34', 1, X'6d75726d757233', 1, 1000000000, NULL);
INSERT INTO `quorate_stream_streams` VALUES (X'696e766f69636573', X'35623039383133666233373861303361346666652d30', 1, X'6d75726d757233', 0, 1000000000, NULL);
INSERT INTO `quorate_stream_streams` VALUES (X'6d61696c73', X'35623039383133666233373861303361346666652d31', 1, X'6d75726d757233', 0, 1000000000, NULL);
INSERT INTO `quorate_stream_streams` VALUES (X'6d61696c732e73656e6465722e64656164', X'35623039383133666233373861303361346666652d35', 1, X'6d75726d757233', 0, NULL, NULL);
INSERT INTO `quorate_stream_streams` VALUES (X'73616c6573', X'35623039383133666233373861303361346666652d32', 1, X'6d75726d757233', 0, 1000000000, NULL);
CREATE TABLE `quorate_stream_versions` (
  `path` varbinary(512) NOT NULL,
  `version` bigint(20) NOT NULL,
  PRIMARY KEY (`path`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d322f302f673930733571722e313836326f7a342e74346d743777', 1799057010572);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d322f302f676a75307776732e3835366b7a302e6d6c6c787834', 1799057010572);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d322f302f71303030303030303030303030303030302f673930733571722e313836326f7a342e74346d743777', 1799057010572);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d322f302f71303030303030303030303030303030312f676a75307776732e3835366b7a302e6d6c6c787834', 1799057010572);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d322f302f74636f756e74', 2);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d322f302f7465766963746564', -1);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d322f302f7472656d656d6265726564', 2);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d322f302f747374617274', 2);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d322f302f7474696d65', 1799057010572);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d342f302f6b616e6e', 3);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d342f302f726465706f7369742d31', 1);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d342f302f726465706f7369742d32', 2);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d342f302f726465706f7369742d33', 3);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d352f302f74636f756e74', 0);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d352f302f7465766963746564', -1);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d352f302f7472656d656d6265726564', 3);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d352f302f747374617274', 3);
INSERT INTO `quorate_stream_versions` VALUES (X'35623039383133666233373861303361346666652d352f302f7474696d65', 1799057013325);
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
INSERT INTO `quorate_transactions` VALUES ('closed', 'refund', 'committing', 4, NULL, '{\"value\":null}', NULL, 1, 'the transaction can no longer abort, but its function threw: the bank is closed', 1799057009687, 1799057041985);
INSERT INTO `quorate_transactions` VALUES ('delivery', 'delivery', 'open', 1, NULL, '{}', NULL, 0, NULL, 1799057009696, 2799057009828);
INSERT INTO `quorate_transactions` VALUES ('finished', 'auction', 'committed', 3, NULL, '{}', '{\"value\":[null,\"bid 10\",\"bid 20\",\"end sold\",\"question 1\",\"question 2\",\"question 3\"]}', 0, NULL, 1799057012784, -1799057013625);
INSERT INTO `quorate_transactions` VALUES ('membership', 'membership', 'committing', 1, NULL, '{\"value\":1}', NULL, 0, NULL, 1799057010340, 4952657011258);
INSERT INTO `quorate_transactions` VALUES ('payment', 'payment', 'aborted', 1, NULL, '{}', '{\"error\":{\"step\":\"charge\",\"code\":\"failed\",\"message\":\"the connection broke\",\"outcome\":\"unknown\"},\"isUnknown\":true}', 0, NULL, 1799057009923, -1799057010125);
INSERT INTO `quorate_transactions` VALUES ('rental', 'rental', 'committing', 1, NULL, '{\"value\":1}', NULL, 1, 'confirming hold fails: refused', 1799057010603, 1799057051859);
INSERT INTO `quorate_transactions` VALUES ('waiting', 'auction', 'open', 2, NULL, '{}', NULL, 0, NULL, 1799057010633, 2299057010675);
CREATE TABLE `quorate_transactions_steps` (
  `transaction_id` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `step` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `value` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  PRIMARY KEY (`transaction_id`,`step`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `quorate_transactions_steps` VALUES ('closed', 'announce ~2.1', '{\"order\":2,\"claim\":4,\"duties\":[\"pivot\"]}');
INSERT INTO `quorate_transactions_steps` VALUES ('closed', 'inbox (close) ~2.1', '{\"value\":[[\"paid\",1]],\"order\":1,\"claim\":4,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('closed', '~begin announce ~2.1', '{\"claim\":4,\"duties\":[\"pivot\"]}');
INSERT INTO `quorate_transactions_steps` VALUES ('closed', '~begin inbox (close) ~2.1', '{\"claim\":4,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"inbox\",\"untilAgeMs\":2554,\"events\":[]}}');
INSERT INTO `quorate_transactions_steps` VALUES ('closed', '~begin refund ~2.1', '{\"claim\":4,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('closed', '~begin ~listen withdrawn', '{\"wait\":{\"type\":\"event\",\"name\":\"withdrawn\",\"untilAgeMs\":null}}');
INSERT INTO `quorate_transactions_steps` VALUES ('closed', '~event paid', '{\"ageMs\":219,\"result\":\"{\\\"value\\\":7}\",\"id\":\"payment-7\"}');
INSERT INTO `quorate_transactions_steps` VALUES ('closed', '~event paid ~2', '{\"ageMs\":9007199254740991,\"isLast\":true,\"slot\":2}');
INSERT INTO `quorate_transactions_steps` VALUES ('closed', '~event withdrawn', '{\"ageMs\":9007199254740991,\"isLast\":true}');
INSERT INTO `quorate_transactions_steps` VALUES ('closed', '~pause 3', '{\"attempts\":0,\"steps\":[],\"sagaTimeoutMs\":null}');
INSERT INTO `quorate_transactions_steps` VALUES ('closed', '~pause 4', '{\"attempts\":1,\"steps\":[[\"refund ~2.1\",{\"attempts\":1,\"effect\":\"possible\"}]]}');
INSERT INTO `quorate_transactions_steps` VALUES ('closed', '~run', '{\"number\":2,\"firstToken\":3,\"input\":\"{\\\"value\\\":\\\"withdrawn by ann\\\"}\",\"received\":[\"withdrawn ~value {\\\"value\\\":\\\"by ann\\\"}\"]}');
INSERT INTO `quorate_transactions_steps` VALUES ('delivery', '~begin go (event)', '{\"claim\":1,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"go\",\"untilAgeMs\":null},\"sagaTimeoutMs\":1000000000000}');
INSERT INTO `quorate_transactions_steps` VALUES ('delivery', '~pause 1', '{\"attempts\":0,\"steps\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('delivery', '~run trace', '00-0123456789abcdef0123456789abcdef-0123456789abcdef-01');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', 'inbox (close)', '{\"value\":[[\"question\",1],[\"question\",2],[\"question\",3]],\"order\":6,\"claim\":3,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', 'inbox (select)', '{\"value\":[],\"order\":1,\"claim\":1,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', 'inbox (select) ~2', '{\"value\":[[\"bid\",1]],\"order\":3,\"claim\":2,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', 'inbox (select) ~3', '{\"value\":[[\"bid\",2]],\"order\":4,\"claim\":3,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', 'inbox (select) ~4', '{\"value\":[[\"end\",1]],\"order\":5,\"claim\":3,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', 'open', '{\"order\":2,\"claim\":1,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~begin inbox (close)', '{\"claim\":3,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"inbox\",\"untilAgeMs\":756,\"events\":[]}}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~begin inbox (select)', '{\"claim\":1,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"inbox\",\"untilAgeMs\":11,\"events\":[\"bid\"]},\"sagaTimeoutMs\":null}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~begin inbox (select) ~2', '{\"claim\":1,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"inbox\",\"untilAgeMs\":500000000000,\"events\":[\"bid\",\"end\"]}}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~begin inbox (select) ~3', '{\"claim\":2,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"inbox\",\"untilAgeMs\":500000000000,\"events\":[\"bid\",\"end\"]}}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~begin inbox (select) ~4', '{\"claim\":3,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"inbox\",\"untilAgeMs\":500000000000,\"events\":[\"bid\",\"end\"]}}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~begin open', '{\"claim\":1,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~begin ~listen bid', '{\"wait\":{\"type\":\"event\",\"name\":\"bid\",\"untilAgeMs\":null}}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~begin ~listen end', '{\"wait\":{\"type\":\"event\",\"name\":\"end\",\"untilAgeMs\":null}}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~event bid', '{\"ageMs\":253,\"result\":\"{\\\"value\\\":10}\",\"id\":\"bid-10\"}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~event bid ~2', '{\"ageMs\":556,\"sequence\":4,\"result\":\"{\\\"value\\\":20}\",\"id\":\"bid-20\",\"slot\":2}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~event bid ~3', '{\"ageMs\":9007199254740991,\"isLast\":true,\"slot\":3}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~event end', '{\"ageMs\":649,\"sequence\":5,\"result\":\"{\\\"value\\\":\\\"sold\\\"}\"}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~event end ~2', '{\"ageMs\":9007199254740991,\"isLast\":true,\"slot\":2}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~event question', '{\"ageMs\":387,\"sequence\":1,\"result\":\"{\\\"value\\\":1}\",\"id\":\"question-1\"}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~event question ~2', '{\"ageMs\":442,\"sequence\":2,\"result\":\"{\\\"value\\\":2}\",\"id\":\"question-2\",\"slot\":2}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~event question ~3', '{\"ageMs\":442,\"sequence\":3,\"isBatched\":true,\"result\":\"{\\\"value\\\":3}\",\"id\":\"question-3\",\"slot\":3}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~event question ~4', '{\"ageMs\":9007199254740991,\"isLast\":true,\"slot\":4}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~pause 1', '{\"attempts\":0,\"steps\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('finished', '~pause 2', '{\"attempts\":0,\"steps\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('membership', 'charge', '{\"order\":1,\"claim\":1,\"duties\":[\"pivot\"]}');
INSERT INTO `quorate_transactions_steps` VALUES ('membership', '~abort', '\"the member has left\"');
INSERT INTO `quorate_transactions_steps` VALUES ('membership', '~begin charge', '{\"claim\":1,\"duties\":[\"pivot\"],\"sagaTimeoutMs\":null}');
INSERT INTO `quorate_transactions_steps` VALUES ('membership', '~begin go (event)', '{\"claim\":1,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"go\",\"untilAgeMs\":null}}');
INSERT INTO `quorate_transactions_steps` VALUES ('membership', '~pause 1', '{\"attempts\":0,\"steps\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('payment', 'charge', '{\"error\":{\"step\":\"charge\",\"code\":\"failed\",\"message\":\"the connection broke\",\"outcome\":\"unknown\",\"thrown\":{\"classes\":[],\"data\":{\"name\":\"Error\",\"message\":\"the connection broke\"}}},\"hadEffect\":true,\"effect\":\"possible\",\"order\":1,\"claim\":1,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('payment', '~begin charge', '{\"claim\":1,\"duties\":[],\"sagaTimeoutMs\":null}');
INSERT INTO `quorate_transactions_steps` VALUES ('rental', 'hold', '{\"order\":1,\"claim\":1,\"duties\":[\"confirm\",\"cancel\"]}');
INSERT INTO `quorate_transactions_steps` VALUES ('rental', '~begin hold', '{\"claim\":1,\"duties\":[\"confirm\",\"cancel\"],\"sagaTimeoutMs\":null}');
INSERT INTO `quorate_transactions_steps` VALUES ('rental', '~continues', '');
INSERT INTO `quorate_transactions_steps` VALUES ('rental', '~pause 1', '{\"attempts\":1,\"steps\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', 'inbox (select)', '{\"value\":[],\"order\":1,\"claim\":1,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', 'inbox (select) ~2', '{\"value\":[[\"bid\",1]],\"order\":3,\"claim\":1,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', 'inbox (select) ~3', '{\"value\":[[\"bid\",2]],\"order\":4,\"claim\":2,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', 'open', '{\"order\":2,\"claim\":1,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~begin inbox (select)', '{\"claim\":1,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"inbox\",\"untilAgeMs\":67,\"events\":[\"bid\"]},\"sagaTimeoutMs\":null}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~begin inbox (select) ~2', '{\"claim\":1,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"inbox\",\"untilAgeMs\":500000000000,\"events\":[\"bid\",\"end\"]}}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~begin inbox (select) ~3', '{\"claim\":1,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"inbox\",\"untilAgeMs\":500000000000,\"events\":[\"bid\",\"end\"]}}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~begin inbox (select) ~4', '{\"claim\":2,\"duties\":[],\"wait\":{\"type\":\"event\",\"name\":\"inbox\",\"untilAgeMs\":500000000000,\"events\":[\"bid\",\"end\"]}}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~begin open', '{\"claim\":1,\"duties\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~begin ~listen bid', '{\"wait\":{\"type\":\"event\",\"name\":\"bid\",\"untilAgeMs\":null}}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~begin ~listen end', '{\"wait\":{\"type\":\"event\",\"name\":\"end\",\"untilAgeMs\":null}}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~event bid', '{\"ageMs\":1039,\"result\":\"{\\\"value\\\":10}\",\"id\":\"bid-10\"}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~event bid ~2', '{\"ageMs\":1909,\"sequence\":4,\"result\":\"{\\\"value\\\":20}\",\"id\":\"bid-20\",\"slot\":2}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~event question', '{\"ageMs\":1551,\"sequence\":1,\"result\":\"{\\\"value\\\":1}\",\"id\":\"question-1\"}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~event question ~2', '{\"ageMs\":1805,\"sequence\":2,\"result\":\"{\\\"value\\\":2}\",\"id\":\"question-2\",\"slot\":2}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~event question ~3', '{\"ageMs\":1805,\"sequence\":3,\"isBatched\":true,\"result\":\"{\\\"value\\\":3}\",\"id\":\"question-3\",\"slot\":3}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~pause 1', '{\"attempts\":0,\"steps\":[]}');
INSERT INTO `quorate_transactions_steps` VALUES ('waiting', '~pause 2', '{\"attempts\":0,\"steps\":[]}');
