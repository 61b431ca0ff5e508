// Zooming and panning.

import { extent, type Places, type Point } from "./layout";

/** Camera has the point of the map that is in the middle of the frame, and the scale. */
export interface Camera extends Point {
  scale: number;
}

export interface Size {
  width: number;
  height: number;
}

const margin = { x: 24, y: 56 };
const scales = { min: 0.01, max: 2.5, maxFitted: 1.15 };

export function fit(places: Places, frame: Size): Camera {
  const { x, y, width, height } = extent(places.values());
  const scale = Math.min(
    (frame.width - 2 * margin.x) / width,
    (frame.height - 2 * margin.y) / height,
    scales.maxFitted,
  );
  return { x, y, scale: Math.max(scale, scales.min) };
}

/** zoom scales by a factor. The point at that offset from the frame's middle stays where it is. */
export function zoom(camera: Camera, factor: number, around: Point = { x: 0, y: 0 }): Camera {
  const scale = Math.min(Math.max(camera.scale * factor, scales.min), scales.max);
  const shift = 1 / camera.scale - 1 / scale;
  return { x: camera.x + around.x * shift, y: camera.y + around.y * shift, scale };
}

/** pan moves the map by a distance on the screen. */
export function pan(camera: Camera, by: Point): Camera {
  return { ...camera, x: camera.x - by.x / camera.scale, y: camera.y - by.y / camera.scale };
}

/** project returns the position of a point of the map in the frame. */
export function project(camera: Camera, frame: Size, at: Point): Point {
  return {
    x: (at.x - camera.x) * camera.scale + frame.width / 2,
    y: (at.y - camera.y) * camera.scale + frame.height / 2,
  };
}

/** within reports whether a position is in the frame, widened on each side by slack. */
export function within(frame: Size, { x, y }: Point, slack = 0): boolean {
  return x > -slack && y > -slack && x < frame.width + slack && y < frame.height + slack;
}
