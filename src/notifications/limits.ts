export const notificationLimits = {
  /** Time limit for one attempt to call a webhook. */
  sendMs: 10_000,
  /** Time limit for one attempt to send an email. */
  mailMs: 1_200_000,
  /** Time limit to connect to a mail server and receive its greeting. */
  mailGreetingMs: 60_000,
  /** Number of delivery attempts per message. */
  sendTries: 5,
  /** Maximum number of undelivered messages per address. */
  deliveriesPerAddress: 1_024,
  /** How many characters of a receiver's error response are logged. */
  shownAnswerCharacters: 300,
} as const;
