// The packages that `run` has installed below the target folder.

import { createRequire } from "node:module";

const require = createRequire(`${process.env.CONSOLE_PACKAGES}/`);

export const amqplib = require("amqplib");
export const axe = require("axe-core");
export const mqtt = require("mqtt");
export const nats = require("nats");
export const { chromium } = require("playwright-core");
