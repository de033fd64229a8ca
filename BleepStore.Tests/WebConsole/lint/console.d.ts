/** Named arguments, most of which are optional. Without this type, tsc would require every name that has no default. */
type Options = Record<string, any>;

/** The server generates this module from BucketKeyPolicy. */
declare module '*/generated/key-actions.js';
