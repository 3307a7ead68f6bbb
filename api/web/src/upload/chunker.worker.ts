import { serveChunker } from 'scaidrive';

serveChunker(self);
